package io.stave.server.cluster.wire;

import java.util.concurrent.TimeUnit;

/** Measures the bandwidth of one direction of a connection while a transfer keeps it busy. Thread-safe. */
final class Throughput {

    /** A rate is known after this much busy time. */
    private static final long SAMPLE_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** One interruption, such as a garbage collection, counts for this long at most. */
    private static final long MAX_GAP_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long VALID_NANOS = TimeUnit.MINUTES.toNanos(1);

    private long bytes;
    private long nanos;
    private long added;
    private long rate;

    synchronized void add(long moreBytes, long moreNanos, long now) {
        if (now - added > VALID_NANOS) {
            rate = 0;
        }
        if (now - added - moreNanos > SAMPLE_NANOS) {
            bytes = 0;
            nanos = 0;
        }
        added = now;
        bytes += moreBytes;
        nanos += Math.min(moreNanos, MAX_GAP_NANOS);
        if (nanos >= SAMPLE_NANOS) {
            rate = Math.max(1, bytes * TimeUnit.SECONDS.toNanos(1) / nanos);
            bytes = 0;
            nanos = 0;
        }
    }

    /** {@return bytes per second; 0 if no transfer has been slow enough to measure in the last minute} */
    synchronized long rate(long now) {
        return now - added > VALID_NANOS ? 0 : rate;
    }
}
