package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Store;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.HdrHistogram.Histogram;

/**
 * Overwrites random keys for minutes: first as fast as the store allows, then at fixed shares of that rate. A second
 * thread gets random keys throughout. Rate, p99 and disk use are also recorded per interval, which lasts as long as a
 * timed workload.
 */
public final class LongRunWorkload implements Workload {
    /** A number of intervals at a percentage of the store's own maximum rate. */
    public record Stage(int percent, int intervals) {
        /** {@return the name of one of this stage's results} */
        public String figure(String name) {
            return "at" + percent + "." + name;
        }
    }

    public static final String NAME = "long-run";
    public static final Stage MAXIMUM = new Stage(100, 24);
    public static final List<Stage> STAGES = List.of(MAXIMUM, new Stage(80, 8), new Stage(50, 8));
    public static final String INTERVAL_SECONDS = "intervalSeconds";
    public static final String PUTS_PER_KEY = "putsPerKey";
    public static final int GETS_PER_SECOND = 5_000;

    /** {@return the name of one of an interval's results} Intervals are numbered from 0, across all stages. */
    public static String figure(int interval, String name) {
        return "interval" + interval + "." + name;
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public String title() {
        return "Sustained overwrites";
    }

    @Override
    public Needs needs() {
        return Needs.LOADED;
    }

    @Override
    public Results run(Context context) throws Exception {
        Results figures = new Results().set(INTERVAL_SECONDS, context.seconds());
        ExecutorService reader = Executors.newSingleThreadExecutor();
        try (Store store = context.open(Mode.UNFORCED, false);
                Disk disk = Disk.watch(context.directory())) {
            Writer writer = new Writer(Paced.puts(store, context), context.seconds(), disk, figures);
            Paced gets = Paced.gets(store, context);
            for (Stage stage : STAGES) {
                Future<Histogram> get = reader.submit(
                        () -> gets.run(System.nanoTime(), GETS_PER_SECOND, stage.intervals * context.seconds()));
                figures.latency(stage.figure("put"), writer.run(stage)).latency(stage.figure("get"), get.get());
            }
            Check.sample(store, new Keys(false), context.values(), context.keyCount(), context.seed());
            return figures.set("diskPeakBytes", disk.peak())
                    .set(PUTS_PER_KEY, (double) writer.total / context.keyCount());
        } finally {
            reader.shutdownNow();
        }
    }

    /** Runs the puts of each stage, and records the results of its intervals. */
    private static final class Writer {
        private final Paced puts;
        private final double seconds;
        private final Disk disk;
        private final Results figures;
        private int interval;
        private long total;

        // The second half of the first stage, which defines the maximum. A store starts without a backlog of merges.
        private long steadyPuts;
        private long steadyNanos;
        private long steadyCompilingNanos;

        Writer(Paced puts, double seconds, Disk disk, Results figures) {
            this.puts = puts;
            this.seconds = seconds;
            this.disk = disk;
            this.figures = figures;
        }

        Histogram run(Stage stage) throws Exception {
            Histogram all = new Histogram(3);
            long start = System.nanoTime();
            for (int i = 0; i < stage.intervals; i++, interval++) {
                Jit.Times began = Jit.Times.now();
                // The schedule spans the stage, so a backlog carries over into the next interval.
                Histogram latencies = stage == MAXIMUM
                        ? puts.saturate(seconds)
                        : puts.run(start + (long) (i * seconds * 1e9), maximum() * stage.percent / 100, seconds);
                Jit.Times took = Jit.Times.now().since(began);
                long nanos = took.nanos();
                total += latencies.getTotalCount();
                if (stage == MAXIMUM && i >= stage.intervals / 2) {
                    steadyPuts += latencies.getTotalCount();
                    steadyNanos += nanos;
                    steadyCompilingNanos += took.compilingNanos();
                    figures.rate(steadyPuts, steadyNanos)
                            .set(Results.COMPILING_SHARE, (double) steadyCompilingNanos / steadyNanos);
                }
                figures.set(figure(interval, Results.RATE), latencies.getTotalCount() * 1e9 / nanos)
                        .set(figure(interval, "putP99Micros"), latencies.getValueAtPercentile(99) / 1e3)
                        .set(figure(interval, "diskBytes"), disk.latest());
                all.add(latencies);
            }
            return all;
        }

        private double maximum() {
            return steadyPuts * 1e9 / steadyNanos;
        }
    }
}
