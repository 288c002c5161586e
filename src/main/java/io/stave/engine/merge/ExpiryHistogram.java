package io.stave.engine.merge;

import io.stave.engine.common.Buckets;

/** A histogram of bytes by time until expiry, using {@link Buckets}. Not thread-safe. */
final class ExpiryHistogram {

    private final long[] bytes = new long[Buckets.COUNT];
    private long longest;

    /** Adds a record of {@code length} bytes that expires after a positive {@code delay}. */
    void add(long delay, int length) {
        bytes[Buckets.of(delay)] += length;
        longest = Math.max(longest, delay);
    }

    /**
     * Returns the delay until {@code enough} bytes have expired, or all of them if there are fewer; 0 if there are
     * none. Overestimates by at most 12.5%.
     */
    long delayUntil(long enough) {
        long sum = 0;
        for (int i = 0; i < bytes.length; i++) {
            sum += bytes[i];
            if (sum >= enough) {
                return Math.min(Buckets.last(i), longest);
            }
        }
        return longest;
    }
}
