package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.WriteMethod;
import java.util.List;
import java.util.SplittableRandom;

/**
 * A workload that overwrites at least as many random keys as the store has. Untimed overwrites come first, so that
 * garbage and merges are in their steady state.
 */
final class OverwriteWorkload implements Workload {
    /** The untimed overwrites per key. By then, Stave has as much garbage as it tolerates. */
    private static final double UNTIMED = 0.75;

    /** Overwrites run at least this many times longer than a timed workload, to span several merges. */
    private static final int TIME_FACTOR = 3;

    private static final int PUTS_PER_CALL = 10 * WriteMethod.BATCH_RECORDS;

    /** Only Stave reports how long its writers have waited for merges. */
    private static final String THROTTLED_SECONDS = "backPressureSeconds";

    @Override
    public String name() {
        return Workloads.OVERWRITE;
    }

    @Override
    public String title() {
        return "Overwrite";
    }

    @Override
    public Needs needs() {
        return Needs.LOADED;
    }

    @Override
    public List<WriteMethod> ways(Peer peer) {
        return peer.ways();
    }

    @Override
    public Results run(Context context) throws Exception {
        Results figures = new Results().set("liveBytes", context.liveBytes());
        try (Store store = context.open(Mode.UNFORCED, false);
                Disk disk = Disk.watch(context.directory())) {
            Writer writer = new Writer(store, context);
            figures.set(Results.WARM_UP_SECONDS, Jit.warmUp(context.seconds(), unused -> writer.put(PUTS_PER_CALL)));
            writer.put((long) (UNTIMED * context.keyCount()) - writer.revision);

            long written = ProcessStats.writtenBytes();
            Double throttled = store.figures().get(THROTTLED_SECONDS);
            Jit.Times start = Jit.Times.now();
            long untimed = writer.revision;
            writer.put(context.keyCount());
            while (System.nanoTime() - start.nanos() < TIME_FACTOR * context.seconds() * 1e9) {
                writer.put(PUTS_PER_CALL);
            }
            long puts = writer.revision - untimed;
            double putBytes = context.withKeys(puts).liveBytes();
            figures.rate(puts, System.nanoTime() - start.nanos())
                    .set(Results.COMPILING_SHARE, Jit.shareSince(start))
                    .set("writeAmplification", (ProcessStats.writtenBytes() - written) / putBytes)
                    .set("diskPeakBytes", disk.peak());
            if (throttled != null) {
                double seconds = store.figures().get(THROTTLED_SECONDS) - throttled;
                figures.set("throttledShare", seconds * 1e9 / (System.nanoTime() - start.nanos()));
            }
            Check.sample(store, writer.keys, writer.values, context.keyCount(), context.seed());
            ProcessStats.memory(figures);
            return figures.setAll(store.figures());
        }
    }

    private static final class Writer {
        private final Store store;
        private final Context context;
        private final Keys keys = new Keys(false);
        private final Values values;
        private final SplittableRandom random;

        /** The number of puts so far. */
        private long revision;

        Writer(Store store, Context context) {
            this.store = store;
            this.context = context;
            values = context.values();
            random = new SplittableRandom(context.seed());
        }

        void put(long count) throws Exception {
            Store.Bulk bulk = store.bulk(context.way(), false);
            byte[] key = new byte[Keys.BYTES];
            byte[] value = new byte[values.length()];
            for (long i = 0; i < count; i++) {
                long number = random.nextLong(context.keyCount());
                keys.fill(key, number);
                values.fill(value, number, ++revision);
                bulk.put(key, value);
            }
            bulk.finish();
        }
    }
}
