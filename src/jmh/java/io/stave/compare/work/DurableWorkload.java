package io.stave.compare.work;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Store;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.Histogram;

/** A workload of durable puts of new keys from several threads. */
final class DurableWorkload implements Workload {

    private final int threads;

    DurableWorkload(int threads) {
        this.threads = threads;
    }

    @Override
    public String name() {
        return "durable-" + threads;
    }

    @Override
    public String title() {
        return "Durable put, " + Workloads.threads(threads);
    }

    @Override
    public Needs needs() {
        return Needs.EMPTY;
    }

    @Override
    public Mode mode() {
        return Mode.FORCED;
    }

    /** Only for one thread, because group commit is up to the store. */
    @Override
    public boolean hasLimit() {
        return threads == 1;
    }

    @Override
    public Results run(Context context) throws Exception {
        if (context.peer() instanceof LimitPeer) {
            return WriteLimits.forced(context, 1);
        }
        Values values = context.values();
        Keys keys = new Keys(false);
        AtomicLong number = new AtomicLong();
        Queue<Histogram> histograms = new ConcurrentLinkedQueue<>();
        Results figures = new Results();
        Store store = context.open(Mode.FORCED, false);
        try (WorkerGroup group = WorkerGroup.start(threads, thread -> {
            Histogram histogram = new Histogram(2);
            histograms.add(histogram);
            return worker(store, keys, values, number, histogram);
        })) {
            figures.setAll(group.measure(context.seconds(), () -> histograms.forEach(Histogram::reset))
                    .all());
            Histogram all = new Histogram(2);
            histograms.forEach(all::add);
            figures.latency("put", all);
            Check.sample(store, keys, values, number.get(), context.seed());
            ProcessStats.memory(figures);
        } finally {
            store.close();
        }
        return figures;
    }

    private static WorkerGroup.Worker worker(
            Store store, Keys keys, Values values, AtomicLong number, Histogram histogram) {
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[values.length()];
        return () -> {
            long mine = number.getAndIncrement();
            keys.fill(key, mine);
            values.fill(value, mine, 0);
            long start = System.nanoTime();
            store.put(key, value);
            histogram.recordValue(System.nanoTime() - start);
            return 1;
        };
    }
}
