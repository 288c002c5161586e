package io.stave.compare.work;

import io.stave.compare.peer.Store;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.HdrHistogram.Histogram;

/** Measures the latency of gets while a writer keeps the store merging, both at rates that every store sustains. */
public final class SteadyLoad {
    public static final int PUTS_PER_SECOND = 10_000;
    public static final int GETS_PER_SECOND = 2_000;

    /** The measurement lasts this many times as long as the warm-up. */
    private static final int MEASURED_FACTOR = 3;

    private final Paced puts;
    private final List<Paced> readers = new ArrayList<>();

    SteadyLoad(Store store, Context context, Values values) {
        puts = Paced.puts(store, context, FillWorkload.KEYS, values);
        for (int i = 0; i < Phase.STEADY.threads(); i++) {
            readers.add(Paced.gets(store, context, FillWorkload.KEYS, values, i));
        }
    }

    void measure(double seconds, Results results) throws Exception {
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            run(threads, seconds, new Results());
            run(threads, MEASURED_FACTOR * seconds, results);
        } finally {
            threads.shutdownNow();
        }
    }

    private void run(ExecutorService threads, double seconds, Results results) throws Exception {
        long start = System.nanoTime();
        List<Future<Histogram>> running = new ArrayList<>();
        for (Paced reader : readers) {
            long first = start + running.size() * 1_000_000_000L / GETS_PER_SECOND;
            running.add(threads.submit(() -> reader.run(first, (double) GETS_PER_SECOND / readers.size(), seconds)));
        }
        results.latency(Phase.STEADY.figure("put"), puts.run(start, PUTS_PER_SECOND, seconds));
        Histogram gets = new Histogram(3);
        for (Future<Histogram> reader : running) {
            gets.add(reader.get());
        }
        results.latency(Phase.STEADY.figure("get"), gets);
    }
}
