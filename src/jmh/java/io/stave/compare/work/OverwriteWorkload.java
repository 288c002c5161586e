package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.WriteMethod;
import java.util.List;
import java.util.SplittableRandom;

/**
 * A workload that overwrites random keys until twice the data size has been written, with merges or compactions
 * enabled. As in a load, timing ends when all puts are acknowledged, and the time to catch up is reported separately.
 */
final class OverwriteWorkload implements Workload {
    private static final int TIMES = 2;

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
        WarmUp.puts(context, false);
        Results figures = new Results();
        Values values = context.values();
        Keys keys = new Keys(false);
        long written = ProcessStats.writtenBytes();
        long count = TIMES * context.keyCount();
        Store store = context.open(Mode.UNFORCED, false);
        try (Disk disk = Disk.watch(context.directory())) {
            long start = System.nanoTime();
            put(store.bulk(context.way(), false), keys, values, context, count);
            long acknowledged = System.nanoTime();
            store.settle();
            long settled = System.nanoTime();
            figures.rate(count, acknowledged - start)
                    .set("settleSeconds", (settled - acknowledged) / 1e9)
                    .set("diskBytes", Disk.bytes(context.directory()))
                    .set("diskPeakBytes", disk.peak());
            Check.sample(store, keys, values, context.keyCount(), context.seed());
            ProcessStats.memory(figures);
            figures.setAll(store.figures());
        } finally {
            store.close();
        }
        return figures.set(
                        "writeAmplification", (ProcessStats.writtenBytes() - written) / (TIMES * context.liveBytes()))
                .set("liveBytes", context.liveBytes());
    }

    private static void put(Store.Bulk bulk, Keys keys, Values values, Context context, long count) throws Exception {
        SplittableRandom random = new SplittableRandom(context.seed());
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[values.length()];
        for (long i = 1; i <= count; i++) {
            long number = random.nextLong(context.keyCount());
            keys.fill(key, number);
            values.fill(value, number, i);
            bulk.put(key, value);
        }
        bulk.finish();
    }
}
