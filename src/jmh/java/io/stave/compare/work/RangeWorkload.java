package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Store;
import java.util.Arrays;
import java.util.SplittableRandom;

/**
 * A single-threaded workload that reads keys in order, without values: either short ranges from random keys, or all
 * keys.
 */
final class RangeWorkload implements Workload {
    private static final int FEW = 100;

    private final boolean all;

    RangeWorkload(boolean all) {
        this.all = all;
    }

    @Override
    public String name() {
        return all ? "range-all" : "range";
    }

    @Override
    public String title() {
        return all ? "All keys in order" : "Ranges of " + FEW + " keys";
    }

    @Override
    public Needs needs() {
        return Needs.LOADED;
    }

    @Override
    public String refuses(Peer peer) {
        return peer.isOrdered() ? null : "has no ordered iteration";
    }

    @Override
    public Results run(Context context) throws Exception {
        Keys keys = new Keys(false);
        Results figures = new Results();
        Store store = context.open(Mode.UNFORCED, false);
        try {
            if (all) {
                walk(store, new byte[Keys.BYTES], context.keyCount()); // to warm up, and for the page cache
                long start = System.nanoTime();
                long count = walk(store, new byte[Keys.BYTES], Long.MAX_VALUE);
                figures.rate(count, System.nanoTime() - start);
                if (count != context.keyCount()) {
                    throw new WrongResultException(count + " keys in the scan, expected " + context.keyCount());
                }
            } else {
                SplittableRandom random = new SplittableRandom(context.seed());
                byte[] from = new byte[Keys.BYTES];
                Results measured = WorkerGroup.measure(1, context.seconds(), thread -> () -> {
                    keys.fill(from, random.nextLong(context.keyCount()));
                    if (walk(store, from, FEW) == 0) {
                        throw new WrongResultException("a key is missing from its range");
                    }
                    return 1;
                });
                figures.setAll(measured.all());
            }
            ProcessStats.memory(figures);
        } finally {
            store.close();
        }
        return figures;
    }

    private static long walk(Store store, byte[] from, long most) throws Exception {
        byte[][] last = {null};
        long count = store.keys(from, most, key -> {
            if (last[0] != null && Arrays.compareUnsigned(last[0], key) >= 0) {
                throw new WrongResultException("keys are out of order");
            }
            last[0] = key;
        });
        return count;
    }
}
