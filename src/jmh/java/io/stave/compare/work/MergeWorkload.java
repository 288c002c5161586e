package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Store;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Measures latency during merges or compactions. One thread gets and one puts, both at fixed rates; gets are also run
 * at full speed, with and without the puts. The data is first overwritten once, to reach a steady state and warm up the
 * JIT.
 *
 * <p>Latency counts from the time an operation was due, which avoids coordinated omission. The peer is polled every few
 * milliseconds for a running merge, and latencies are recorded separately for both states. If a peer does not report
 * merges, all its latencies count as during a merge.
 */
final class MergeWorkload implements Workload {
    private static final double GETS_PER_SECOND = 2_000;
    private static final double PUT_BYTES_PER_SECOND = 20e6;
    private static final double MAX_PUTS_PER_SECOND = 20_000;

    /** The time limit for the initial overwrite, as a multiple of a timed workload's duration. */
    private static final double PREPARED = 6;

    /** The rate of bursts of puts. Spinning for each put separately would take a CPU away from the merges. */
    private static final double MOMENTS_PER_SECOND = 1_000;

    @Override
    public String name() {
        return "merge";
    }

    @Override
    public String title() {
        return "Gets and puts at fixed rates, during merges";
    }

    @Override
    public Needs needs() {
        return Needs.LOADED;
    }

    @Override
    public Results run(Context context) throws Exception {
        double puts = Math.min(MAX_PUTS_PER_SECOND, PUT_BYTES_PER_SECOND / context.valueBytes());
        Results figures = new Results().set("getsDuePerSecond", GETS_PER_SECOND).set("putsDuePerSecond", puts);
        Store store = context.open(Mode.UNFORCED, false);
        try (MergeWatch watch = new MergeWatch(store)) {
            Paced putter = Paced.puts(store, context, watch);
            putter.many(context.keyCount(), PREPARED * context.seconds());
            store.settle();
            CacheWarmer.over(store, context);
            Paced gets = Paced.gets(store, context, watch);
            gets.unpaced(context.seconds() / 2);
            gets.paced(GETS_PER_SECOND, 1, context.seconds() / 2);
            gets.clear();

            gets.paced(GETS_PER_SECOND, 1, context.seconds());
            figures.latency("aloneGet", gets.all());
            figures.set("aloneGetsPerSecond", gets.unpaced(context.seconds()));
            gets.clear();

            double merged = merged(store);
            long start = System.nanoTime();
            beside(putter, puts, 2 * context.seconds(), () -> gets.paced(GETS_PER_SECOND, 1, 2 * context.seconds()));
            if (!Double.isNaN(merged)) {
                figures.set("mergedBytesPerSecond", (merged(store) - merged) * 1e9 / (System.nanoTime() - start));
            }
            report(figures, "Get", gets);
            report(figures, "Put", putter);
            figures.set("mergingShare", watch.share());
            gets.clear();

            beside(putter, puts, context.seconds(), () -> figures.set(Results.RATE, gets.unpaced(context.seconds())));
            Check.sample(store, new Keys(false), context.values(), context.keyCount(), context.seed());
            ProcessStats.memory(figures);
            figures.setAll(store.figures());
        } finally {
            store.close();
        }
        return figures;
    }

    /** The bytes that merges have read and written since the open, if the peer reports them. */
    private static double merged(Store store) throws Exception {
        Map<String, Double> figures = store.figures();
        return figures.getOrDefault("mergeBytesRead", Double.NaN)
                + figures.getOrDefault("mergeBytesWritten", Double.NaN);
    }

    private static void report(Results figures, String what, Paced paced) {
        figures.latency("quiet" + what, paced.quiet());
        figures.latency("merging" + what, paced.merging());
        figures.latency("beside" + what, paced.all());
    }

    private interface Task {
        void run() throws Exception;
    }

    /** Runs a task while another thread puts. */
    private static void beside(Paced putter, double rate, double seconds, Task task) throws Exception {
        Thread[] thread = new Thread[1];
        Exception[] failure = new Exception[1];
        thread[0] = new Thread(
                () -> {
                    try {
                        putter.paced(rate, (int) Math.ceil(rate / MOMENTS_PER_SECOND), seconds);
                    } catch (Exception e) {
                        failure[0] = e;
                    }
                },
                "puts");
        thread[0].start();
        task.run();
        thread[0].join();
        if (failure[0] != null) {
            throw failure[0];
        }
    }

    /** Polls whether a merge is running. */
    static final class MergeWatch implements AutoCloseable {
        private static final long PERIOD_MILLIS = 2;

        private final Thread thread;
        private volatile boolean merging;
        private volatile boolean closed;
        private volatile long asked;
        private volatile long yes;

        MergeWatch(Store store) throws Exception {
            boolean tells = store.merging() != null;
            merging = !tells;
            thread = new Thread(
                    () -> {
                        try {
                            while (tells && !closed) {
                                boolean now = Boolean.TRUE.equals(store.merging());
                                merging = now;
                                asked = asked + 1;
                                yes = yes + (now ? 1 : 0);
                                TimeUnit.MILLISECONDS.sleep(PERIOD_MILLIS);
                            }
                        } catch (Exception e) {
                            closed = true;
                        }
                    },
                    "merge-watch");
            thread.setDaemon(true);
            thread.start();
        }

        boolean merging() {
            return merging;
        }

        /** The fraction of the time in which a merge ran; 1 if the peer does not report it. */
        double share() {
            return asked == 0 ? 1 : (double) yes / asked;
        }

        @Override
        public void close() throws InterruptedException {
            closed = true;
            thread.join();
        }
    }
}
