package io.stave.engine.common;

/**
 * Maps non-negative values to log-linear histogram buckets. Values up to 15 get a bucket each. Larger values share a
 * bucket if their top four significant bits match, so a bucket's width is at most 1/8 of its lower bound.
 */
public final class Buckets {

    /** Buckets per power of two. */
    private static final int PARTS = 8;

    private static final int PART_BITS = 3;

    /** The number of buckets. */
    public static final int COUNT = of(Long.MAX_VALUE) + 1;

    private Buckets() {}

    /** Returns the bucket of a value. */
    public static int of(long value) {
        int shift = Math.max(0, Long.SIZE - 1 - Long.numberOfLeadingZeros(value) - PART_BITS);
        return shift * PARTS + (int) (value >>> shift);
    }

    /** Returns the largest value in a bucket. */
    public static long last(int bucket) {
        int shift = Math.max(0, bucket / PARTS - 1);
        return ((bucket - (long) shift * PARTS + 1) << shift) - 1;
    }
}
