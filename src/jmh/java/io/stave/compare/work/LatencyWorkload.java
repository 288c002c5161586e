package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Store;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * Measures latency under a steady load: one thread puts and one gets, each at a fixed rate. The store has been
 * overwritten before, so the puts keep merges or compactions running.
 */
final class LatencyWorkload implements Workload {
    private static final double PER_SECOND = 40_000;

    /** The measured time as a multiple of a timed workload's duration, long enough for several merges. */
    private static final double LENGTH = 7;

    /** Likewise for the warm-up, in which the JIT compiler also has to compile the merge. */
    private static final double WARMUP = 4;

    private static final long POLL_MILLIS = 20;

    @Override
    public String name() {
        return "latency";
    }

    @Override
    public String title() {
        return "40,000 puts/s and 40,000 gets/s";
    }

    @Override
    public Needs needs() {
        return Needs.OVERWRITTEN;
    }

    @Override
    public Results run(Context context) throws Exception {
        Results figures = new Results();
        try (Store store = context.open(Mode.UNFORCED, false)) {
            CacheWarmer.over(store, context);
            Paced puts = Paced.puts(store, context);
            Paced gets = Paced.gets(store, context);
            Results unusedWarmUp = measure(store, puts, gets, WARMUP * context.seconds());
            figures.setAll(
                    measure(store, puts, gets, LENGTH * context.seconds()).all());
            Check.sample(store, new Keys(false), context.values(), context.keyCount(), context.seed());
            ProcessStats.memory(figures);
            figures.setAll(store.figures());
        }
        return figures;
    }

    private static Results measure(Store store, Paced puts, Paced gets, double seconds) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(2);
        Future<Histogram> put = threads.submit(() -> puts.run(PER_SECOND, seconds));
        Future<Histogram> get = threads.submit(() -> gets.run(PER_SECOND, seconds));
        threads.shutdown();
        int polls = 0;
        int merging = 0;
        while (!threads.awaitTermination(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
            Boolean running = store.merging();
            if (running != null) {
                polls++;
                merging += running ? 1 : 0;
            }
        }
        Results figures = new Results().latency("put", put.get()).latency("get", get.get());
        return polls == 0 ? figures : figures.set("mergingShare", (double) merging / polls);
    }
}
