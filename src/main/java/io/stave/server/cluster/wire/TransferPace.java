package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.storage.SnapshotThrottle;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;

/**
 * How fast data goes to new replicas, and comes to this node: a quarter slower after each second in which writes of
 * clients were slow, and faster again while they are not.
 *
 * <p>Where nodes are far from each other each write takes a while, whatever else is sent. So a write is slow if it
 * takes much longer than the quickest ones.
 */
public final class TransferPace implements SnapshotThrottle {

    /** A write that takes so much longer than the quickest ones is late, which a few always are. */
    private static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** Writes are slow if more than one of so many is late. */
    private static final int LATE_PART = 4;

    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    // Bytes a second.
    private static final long FIRST = 64L << 20;
    private static final long LEAST = 1L << 20;
    private static final long MOST = 1L << 30;

    /** What a message carries at the most. */
    static final long PIECE = 128 << 10;

    private final LongSupplier clock;
    private final LongAdder writes = new LongAdder();
    private final LongAdder late = new LongAdder();
    private final LongAccumulator quickest = new LongAccumulator(Math::min, Long.MAX_VALUE);

    /** How long the quickest writes take. */
    private volatile long usual = Long.MAX_VALUE;

    // Guarded by this.
    private long rate = FIRST;
    private long left = FIRST;
    private long added;

    // Guarded by this: since the last judgement.
    private long since;
    private long used;

    /**
     * Creates it.
     *
     * @param clock as {@link System#nanoTime}
     */
    public TransferPace(LongSupplier clock) {
        this.clock = clock;
        this.since = clock.getAsLong();
        this.added = since;
    }

    /** A write that this node has taken as the leader was answered. */
    public void answered(long took) {
        writes.increment();
        if (took - usual > LATE_NANOS) {
            late.increment();
        }
        quickest.accumulate(took);
    }

    /** {@return how many of these bytes may be read now: all, or none, to ask again later} */
    @Override
    public synchronized long throttledByThroughput(long bytes) {
        long now = clock.getAsLong();
        if (now - since >= SECOND_NANOS) {
            judge(now - since);
            since = now;
        }
        // After a second without any there are as many as in a second, for released nodes ask again after so long.
        left = Math.min(rate, left + (long) ((double) rate * (now - added) / SECOND_NANOS));
        added = now;
        if (left <= 0) {
            return 0;
        }
        // For a small file the engine asks for as much as there might be.
        long most = Math.min(bytes, PIECE);
        left -= most;
        used += most;
        return bytes;
    }

    private void judge(long time) {
        long count = writes.sumThenReset();
        boolean isSlow = late.sumThenReset() * LATE_PART > count;
        long least = quickest.getThenReset();
        usual = Math.min(usual, least);
        // The line may carry less than it was allowed to.
        long sent = (long) ((double) used * SECOND_NANOS / time);
        used = 0;
        if (!isSlow) {
            rate = Math.min(MOST, rate + rate / 2);
        } else if (rate > LEAST && sent > LEAST) {
            rate = Math.max(LEAST, Math.min(rate, sent) * 3 / 4);
        } else {
            usual = least; // They take that long though hardly anything is sent.
        }
    }
}
