package io.stave.engine.disk;

import io.stave.MergePolicy;

/**
 * The amounts of garbage, in bytes, that set the pace of merges and writers. They are derived from the bytes that a
 * merge keeps, because the size of the store changes with every round.
 *
 * @param low where merging starts
 * @param full where merges reach full speed
 * @param high where writers start to wait
 */
public record GarbageMarks(long low, long full, long high) {

    /** Writers do not wait for less garbage than this, however small the store. */
    private static final long MIN_HIGH = 4 << 20;

    /** Optional garbage leaves 1/8 of the volume to other stores, or 16 times the store's size if that is less. */
    private static final int FREE_VOLUME_DIVISOR = 8;

    private static final int FREE_STORE_SIZES = 16;

    /** The garbage at which merging starts, in a store with {@code kept} other bytes. */
    public static long low(MergePolicy policy, long kept, long minGarbage) {
        return Math.min(policy.deadBytes(), Math.max(minGarbage, atRatio(policy.deadRatio(), kept)));
    }

    /**
     * Returns the marks of a store.
     *
     * @param optional the most garbage that the disk has room for, beyond the low mark
     */
    static GarbageMarks of(MergePolicy policy, SegmentSizing sizing, long kept, long total, long optional) {
        // Capping keeps the sums below from overflowing if a limit is disabled.
        long low = Math.min(Long.MAX_VALUE / 2, low(policy, kept, sizing.minGarbage()));
        long max = Math.min(policy.deadBytes(), atRatio(policy.maxDeadRatio(), kept));
        // Garbage fluctuates by about this much within a round, which must not reach the next mark.
        long step = Math.max(sizing.of(total), total / SegmentSizing.SHARES) / 2;
        long high = low + Math.max(2 * step, Math.min(max - low, optional));
        return new GarbageMarks(low, high - step, Math.max(high, Math.min(policy.deadBytes(), MIN_HIGH)));
    }

    /** The most garbage beyond the low mark that fits on a volume with {@code spare} bytes available to puts. */
    static long optionalGarbage(long spare, long volume, long total) {
        return Math.max(0, spare - Math.min(volume / FREE_VOLUME_DIVISOR, FREE_STORE_SIZES * total)) / 4;
    }

    private static long atRatio(double ratio, long kept) {
        return ratio == 1 ? Long.MAX_VALUE : (long) Math.ceil(kept * ratio / (1 - ratio));
    }

    /** Where {@code garbage} is between the low mark, at 0, and the full mark, at 1. */
    double urgency(long garbage) {
        return Math.max(0, Math.min(1, (double) (garbage - low) / (full - low)));
    }
}
