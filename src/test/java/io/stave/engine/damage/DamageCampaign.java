package io.stave.engine.damage;

import io.stave.engine.damage.DamageChecker.Verdict;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;

/** Checks many corrupted stores in parallel and counts the outcomes. A failure identifies its case. */
final class DamageCampaign {

    /** A case that runs this long is considered hung. */
    private static final long TIMEOUT_SECONDS = 600;

    private static final int THREADS = Runtime.getRuntime().availableProcessors();

    private final String what;
    private final LongFunction<DamagedStore> cases;
    private final long from;
    private final long to;
    private final AtomicLong next;
    private final Map<Verdict, AtomicLong> reads = counters();
    private final Map<Verdict, AtomicLong> writes = counters();

    /** Covers the cases from {@code from} (inclusive) to {@code to} (exclusive). */
    DamageCampaign(String what, long from, long to, LongFunction<DamagedStore> cases) {
        this.what = what;
        this.cases = cases;
        this.from = from;
        this.to = to;
        this.next = new AtomicLong(from);
    }

    private static Map<Verdict, AtomicLong> counters() {
        Map<Verdict, AtomicLong> counters = new EnumMap<>(Verdict.class);
        for (Verdict verdict : Verdict.values()) {
            counters.put(verdict, new AtomicLong());
        }
        return counters;
    }

    /** The case that a thread is running. */
    private static final class Progress {
        volatile long number;
        volatile long since = System.nanoTime();
    }

    /**
     * Checks all cases. One in {@code readEvery} is also opened read-only, and one in {@code keepUsingEvery} is used
     * further after the open.
     */
    DamageCampaign run(int readEvery, int keepUsingEvery) {
        ExecutorService executor = Executors.newFixedThreadPool(THREADS, body -> {
            Thread thread = new Thread(body, "damage");
            thread.setDaemon(true);
            return thread;
        });
        List<Progress> progress = new ArrayList<>();
        List<Future<?>> workers = new ArrayList<>();
        for (int i = 0; i < THREADS; i++) {
            Progress its = new Progress();
            progress.add(its);
            workers.add(executor.submit(() -> work(its, readEvery, keepUsingEvery)));
        }
        try {
            for (Future<?> worker : workers) {
                await(worker, progress);
            }
        } finally {
            next.set(to);
            executor.shutdownNow();
        }
        return this;
    }

    private void await(Future<?> worker, List<Progress> progress) {
        while (true) {
            try {
                worker.get(1, TimeUnit.SECONDS);
                return;
            } catch (TimeoutException e) {
                for (Progress its : progress) {
                    long took = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - its.since);
                    if (its.number >= 0 && took > TIMEOUT_SECONDS) {
                        throw new AssertionError(describe(its.number) + " hangs", e);
                    }
                }
            } catch (ExecutionException e) {
                throw new AssertionError(e.getCause().getMessage(), e.getCause());
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }
    }

    private void work(Progress its, int readEvery, int keepUsingEvery) {
        for (long number = next.getAndIncrement(); number < to; number = next.getAndIncrement()) {
            its.since = System.nanoTime();
            its.number = number;
            try {
                checkOutcome(number, number % readEvery == 0, number % keepUsingEvery == 0);
            } catch (RuntimeException | Error e) {
                next.set(to);
                throw new AssertionError(describe(number) + "\n" + e, e);
            }
        }
        its.number = -1;
    }

    private void checkOutcome(long number, boolean reads, boolean keepUsing) {
        DamageChecker checker = new DamageChecker(cases.apply(number));
        if (checker.mayFailAfterOpen()) {
            checker.readDuringLoad();
            return;
        }
        if (reads) {
            this.reads.get(checker.read()).incrementAndGet();
        }
        writes.get(checker.write(keepUsing)).incrementAndGet();
    }

    private String describe(long number) {
        return "case " + number + " of " + what + ", " + cases.apply(number);
    }

    long count(Verdict verdict) {
        return writes.get(verdict).get();
    }

    @Override
    public String toString() {
        return what + ": " + (to - from) + " cases, opened for writing " + writes + ", for reading " + reads;
    }
}
