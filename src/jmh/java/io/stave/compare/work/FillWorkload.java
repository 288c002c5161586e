package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Store;
import io.stave.compare.peer.WriteMethod;
import java.util.PrimitiveIterator;
import java.util.SplittableRandom;
import java.util.stream.LongStream;

/**
 * Prepares a store for a {@link PhasedWorkload}, in untimed batches. Keys sort by their number, so that the result of
 * every scan is known, but are written in random order.
 */
public enum FillWorkload implements Workload {
    /** Puts every key once. */
    FILL,
    /** Overwrites half as many random keys, so that merges have begun. */
    AGE;

    static final Keys KEYS = new Keys(true);

    /** The values are the same in all rounds, which share the store. */
    static Values values(Context context) {
        return new Values(0, context.valueBytes());
    }

    @Override
    public String title() {
        return name();
    }

    @Override
    public Needs needs() {
        return this == FILL ? Needs.EMPTY : Needs.LOADED;
    }

    @Override
    public Results run(Context context) throws Exception {
        long count = context.keyCount();
        try (Store store = context.open(Mode.UNFORCED, false)) {
            // A B-tree has no garbage to merge, and is far too slow to fill in random order.
            boolean btree = store.merging() == null;
            if (this == FILL) {
                put(store, values(context), btree ? LongStream.range(0, count) : shuffled(count), btree);
            } else if (!btree) {
                put(store, values(context), new SplittableRandom(context.seed()).longs(count / 2, 0, count), false);
            }
            store.settle();
        }
        return new Results();
    }

    static void put(Store store, Values values, LongStream numbers, boolean ascending) throws Exception {
        Store.Bulk bulk = store.bulk(WriteMethod.BATCH, ascending);
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[values.length()];
        for (PrimitiveIterator.OfLong next = numbers.iterator(); next.hasNext(); ) {
            long number = next.nextLong();
            KEYS.fill(key, number);
            values.fill(value, number, 0);
            bulk.put(key, value);
        }
        bulk.finish();
    }

    /** Returns each number below {@code count} once, without a table: a Feistel network permutes a power of four. */
    static LongStream shuffled(long count) {
        int halfBits = (Long.SIZE - Long.numberOfLeadingZeros(count) + 1) / 2;
        long mask = (1L << halfBits) - 1;
        return LongStream.range(0, 1L << 2 * halfBits)
                .map(index -> {
                    long number = index;
                    for (int round = 1; round <= 3; round++) {
                        long low = number & mask;
                        number = (low << halfBits) | (((number >>> halfBits) ^ Keys.mix(4 * low + round)) & mask);
                    }
                    return number;
                })
                .filter(number -> number < count);
    }
}
