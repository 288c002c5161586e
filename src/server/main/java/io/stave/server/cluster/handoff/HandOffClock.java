package io.stave.server.cluster.handoff;

import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.service.HandOff;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Timestamps hand-offs (writes that a node accepts while it cannot reach the leader), so that last-write-wins can order
 * them against the writes in the Raft log. It follows the {@code LogClock} of the home group, the Raft group of all
 * nodes, and never goes back.
 *
 * <p>A group's clock stops while it has no leader, whereas an isolated node keeps counting. This has two consequences.
 * A timestamp may be too high, and is then marked as unreliable. And the shards' clocks drift from the home group's, so
 * a timestamp is converted to the shard's clock before delivery. If that clock has stopped meanwhile, the write appears
 * older than it is and loses conflicts.
 */
final class HandOffClock {

    /** More than the clocks of two successive leaders differ by. */
    private static final long STALL_THRESHOLD_MILLIS = 500;

    private final LongSupplier nanos;
    private final LongSupplier log;

    // Guarded by this.

    /** The largest offset from the monotonic clock that the log time or a hand-off's timestamp has had. */
    private long ahead = Long.MIN_VALUE;

    private long last;
    private long unsureUntil;

    /**
     * Creates a clock.
     *
     * @param nanos the monotonic clock
     * @param log this node's estimate of the home group's log time
     */
    HandOffClock(LongSupplier nanos, LongSupplier log) {
        this.nanos = nanos;
        this.log = log;
    }

    synchronized long now() {
        long unused = readLog();
        return last;
    }

    /** Reads the log time, and detects whether a leader's report has set it back. */
    private long readLog() {
        long time = log.getAsLong();
        long now = offsetOf(time);
        if (ahead > now + STALL_THRESHOLD_MILLIS) {
            unsureUntil(last);
            ahead = now;
        }
        ahead = Math.max(ahead, now);
        last = Math.max(last, time);
        return time;
    }

    private long offsetOf(long time) {
        return time - TimeUnit.NANOSECONDS.toMillis(nanos.getAsLong());
    }

    /**
     * Records the timestamp of a hand-off accepted here or copied from a peer. It may be in the future if another one
     * for the same key came just before, or if the peer's clock is ahead. Later timestamps inherit that error.
     */
    synchronized void onAccepted(long time) {
        last = Math.max(last, time);
        ahead = Math.max(ahead, offsetOf(time));
        long unused = readLog(); // Checks it against the log time before the hand-off can be delivered.
        if (isUnsure(time - 1)) {
            unsureUntil(time);
        }
    }

    /**
     * Whether an item must wait for a leader to report its time. Only a report made after the item was accepted shows
     * whether the log's clock had stopped.
     *
     * @param reportedAt when the last report arrived, in milliseconds of the monotonic clock
     */
    synchronized boolean awaitsReport(Item item, long reportedAt) {
        HandOff write = item.write();
        long acceptedAt = write.taken() - offsetOf(readLog());
        // An item without a version may meet a leader of the first release, which reports no time.
        return reportedAt < acceptedAt && !isUnsure(write.taken()) && write.known() != HandOff.NO_VERSION;
    }

    /** Converts an item's timestamp for a log whose current time is {@code there}. */
    synchronized Item toShardTime(Item item, long there) {
        long here = readLog();
        long taken = item.write().taken();
        return item.at(Math.max(item.write().since(), taken + there - here), !isUnsure(taken));
    }

    /**
     * Marks timestamps up to {@code time} as possibly too high. Needed after a restart, which forgets how far the clock
     * had run.
     */
    synchronized void unsureUntil(long time) {
        unsureUntil = Math.max(unsureUntil, time);
    }

    private synchronized boolean isUnsure(long taken) {
        return taken <= unsureUntil;
    }
}
