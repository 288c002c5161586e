package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.storage.SnapshotThrottle;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;

/**
 * Adaptively throttles snapshot transfers to and from this node. The rate drops by a quarter after each second in which
 * client writes were slow, and rises again while they are not.
 *
 * <p>Between distant nodes every write takes a while regardless of load, so a write counts as slow only relative to the
 * fastest ones.
 */
public final class TransferThrottle implements SnapshotThrottle {

    /** A write this much slower than the baseline is late. A few always are. */
    private static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** Writes count as slow if more than one in this many is late. */
    private static final int LATE_DIVISOR = 4;

    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    // Rates are in bytes per second.
    private static final long INITIAL_RATE = 64L << 20;
    private static final long MIN_RATE = 1L << 20;
    private static final long MAX_RATE = 1L << 30;

    /** The maximum payload of one message. */
    static final long CHUNK_BYTES = 128 << 10;

    private final LongSupplier clock;
    private final LongAdder writes = new LongAdder();
    private final LongAdder late = new LongAdder();
    private final LongAccumulator minLatency = new LongAccumulator(Math::min, Long.MAX_VALUE);

    /** The latency of the fastest writes. */
    private volatile long baselineNanos = Long.MAX_VALUE;

    // Guarded by this.
    private long rate = INITIAL_RATE;
    private long tokens = INITIAL_RATE;
    private long added;

    // Guarded by this: since the last adjustment.
    private long since;
    private long used;

    /**
     * Creates a throttle.
     *
     * @param clock a monotonic clock, like {@link System#nanoTime}
     */
    public TransferThrottle(LongSupplier clock) {
        this.clock = clock;
        this.since = clock.getAsLong();
        this.added = since;
    }

    /** Records the latency of a write that this node has completed as leader, in nanoseconds. */
    public void recordWriteLatency(long took) {
        writes.increment();
        if (took - baselineNanos > LATE_NANOS) {
            late.increment();
        }
        minLatency.accumulate(took);
    }

    /** {@return how many of these bytes may be read now: all, or 0 if the caller must retry later} */
    @Override
    public synchronized long throttledByThroughput(long bytes) {
        long now = clock.getAsLong();
        if (now - since >= SECOND_NANOS) {
            adjustRate(now - since);
            since = now;
        }
        // The bucket holds one second's worth, because released versions retry after a second.
        tokens = Math.min(rate, tokens + (long) ((double) rate * (now - added) / SECOND_NANOS));
        added = now;
        if (tokens <= 0) {
            return 0;
        }
        // For a small file, JRaft asks for the maximum size.
        long max = Math.min(bytes, CHUNK_BYTES);
        tokens -= max;
        used += max;
        return bytes;
    }

    private void adjustRate(long time) {
        long count = writes.sumThenReset();
        boolean isSlow = late.sumThenReset() * LATE_DIVISOR > count;
        long lowest = minLatency.getThenReset();
        baselineNanos = Math.min(baselineNanos, lowest);
        // The link may carry less than the allowed rate.
        long sent = (long) ((double) used * SECOND_NANOS / time);
        used = 0;
        if (!isSlow) {
            rate = Math.min(MAX_RATE, rate + rate / 2);
        } else if (rate > MIN_RATE && sent > MIN_RATE) {
            rate = Math.max(MIN_RATE, Math.min(rate, sent) * 3 / 4);
        } else {
            baselineNanos = lowest; // Writes are this slow even with almost no transfer, so this is the new baseline.
        }
    }
}
