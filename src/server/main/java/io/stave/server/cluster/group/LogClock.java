package io.stave.server.cluster.group;

import io.stave.server.cluster.wire.PeerLink;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The clock by which the keys of a Raft group expire. Its reading in milliseconds is the <i>log time</i>. Every log
 * entry carries a timestamp from this clock, so all replicas expire a key at the same point in the log. The clock
 * advances at the rate of the leader's monotonic clock, independently of any wall clock.
 *
 * <p>A key must live for its full TTL after the client receives the acknowledgement, but the leader must fix the expiry
 * earlier, when it appends the write. To cover that gap, keys expire {@link #SLACK_MILLIS} late: an expiry is log time
 * plus the TTL, but it is compared with entry timestamps, which are log time minus the slack. Waiting for a quorum uses
 * at most {@link #WAIT_MILLIS} of the slack, because the clock pauses while a write waits longer. The rest covers
 * delivery of the response.
 *
 * <p>Followers estimate log time from the entries they apply and from the leader's report each second, and continue
 * from there if elected.
 */
public final class LogClock {

    /** How late keys may expire. Nearly all writes take less. */
    static final long SLACK_MILLIS = PeerLink.LEEWAY_MILLIS;

    static final long WAIT_MILLIS = SLACK_MILLIS / 2;

    private static final long UNKNOWN = Long.MIN_VALUE / 2;

    /** An unacknowledged write and the log time at which it was appended. */
    static final class Stamp {
        private final long time;
        private final long begun;
        private boolean ended;

        private Stamp(long time, long begun) {
            this.time = time;
            this.begun = begun;
        }

        /** The timestamp stored in the log entry. */
        public long entryTime() {
            return time - SLACK_MILLIS;
        }

        /** The expiry time for a TTL. */
        long after(long millis) {
            return time + millis;
        }
    }

    private final LongSupplier nanos;

    // Guarded by this.

    /** Log time minus the monotonic clock. */
    private long offset;

    /**
     * A lower bound on the offset. The leader's clock may have stopped since its last report, for a write that the next
     * leader must not expire early.
     */
    private long safeOffset;

    /** The wall clock's offset, on a follower whose log must {@link #advanceTo} the wall clock. */
    private long wallClockOffset = UNKNOWN;

    /** The time to which the leader was forced to advance, even if a write is waiting. */
    private long reached;

    /** When a leader last reported its time, on the monotonic clock. */
    private long reportedAt = Long.MIN_VALUE;

    private boolean isLeader;

    /** In append order; empty on a follower. */
    private final ArrayDeque<Stamp> inFlight = new ArrayDeque<>();

    /**
     * Creates a clock.
     *
     * @param nanos the monotonic clock, like {@link System#nanoTime}
     */
    LogClock(LongSupplier nanos) {
        this.nanos = nanos;
        this.offset = UNKNOWN;
        this.safeOffset = offset;
    }

    private long monotonic() {
        return nanos.getAsLong() / 1_000_000;
    }

    /** The current log time. */
    public synchronized long millis() {
        long now = monotonic() + Math.max(offset, wallClockOffset);
        Stamp oldest = inFlight.peek();
        if (oldest != null && now > oldest.time + WAIT_MILLIS) {
            long stopped = Math.min(now, Math.max(oldest.time + WAIT_MILLIS, reached));
            offset -= now - stopped;
            return stopped;
        }
        return now;
    }

    /** The time against which expiries are currently checked. */
    public long entryTime() {
        return millis() - SLACK_MILLIS;
    }

    /** Like {@link #entryTime}, for local reads, which must not use an estimate that may be ahead of the leader. */
    public synchronized long safeEntryTime() {
        return isLeader ? entryTime() : monotonic() + Math.max(safeOffset, wallClockOffset) - SLACK_MILLIS;
    }

    /**
     * Called for each applied entry. Log time is at least its stamp, and was not much later when it was acknowledged.
     */
    synchronized void applied(long ofEntry) {
        if (!isLeader) {
            long min = ofEntry + SLACK_MILLIS - monotonic();
            offset = Math.max(offset, min);
            safeOffset = Math.max(min, Math.min(safeOffset, min + WAIT_MILLIS));
        }
    }

    /** Adopts the time that the leader has just reported. */
    synchronized void onLeaderTime(long millis) {
        if (!isLeader) {
            offset = millis - monotonic();
            safeOffset = offset;
            wallClockOffset = UNKNOWN;
            reportedAt = monotonic();
        }
    }

    /**
     * When this clock last agreed with the leader's, in milliseconds of the monotonic clock. Since then, the leader's
     * may have stopped.
     */
    public synchronized long reportedAt() {
        return isLeader ? monotonic() : reportedAt;
    }

    /**
     * Advances the clock so that entries get at least this timestamp. Only a leader keeps the advance: an isolated node
     * has nothing but its own wall clock, which may be wrong.
     */
    synchronized void advanceTo(long ofEntry) {
        long min = ofEntry + SLACK_MILLIS - monotonic();
        if (isLeader) {
            offset = Math.max(offset, min);
            reached = Math.max(reached, ofEntry + SLACK_MILLIS);
        } else {
            wallClockOffset = min;
        }
    }

    /**
     * Called when this node becomes leader, with the timestamp of the last applied entry. Its own entries are at least
     * 2 ms later, which leaves room for a hand-off from a node that knew of nothing later.
     */
    synchronized void becomeLeader(long ofEntry) {
        offset = Math.max(safeOffset, ofEntry + 2 + SLACK_MILLIS - monotonic());
        wallClockOffset = UNKNOWN;
        isLeader = true;
    }

    synchronized void becomeFollower() {
        isLeader = false;
        reached = 0;
        safeOffset = offset;
        inFlight.clear();
    }

    /**
     * Starts a write. Returns null if this node is not the leader, or has not yet applied the earlier terms' entries.
     */
    synchronized @Nullable Stamp begin() {
        if (!isLeader) {
            return null;
        }
        Stamp stamp = new Stamp(millis(), monotonic());
        inFlight.add(stamp);
        return stamp;
    }

    /**
     * Whether a write has taken so long that its key may have expired under a new leader before it is acknowledged
     * here.
     */
    boolean isLate(Stamp stamp) {
        return monotonic() - stamp.begun > WAIT_MILLIS;
    }

    /** Whether this node has been the leader ever since the write started. */
    synchronized boolean isInFlight(Stamp stamp) {
        return inFlight.contains(stamp);
    }

    /** Called when a write has been acknowledged or has failed. */
    synchronized void end(Stamp stamp) {
        long unusedTime = millis(); // account for the stop, even if the clock was not read meanwhile
        stamp.ended = true;
        while (!inFlight.isEmpty() && inFlight.element().ended) {
            Stamp unused = inFlight.remove();
        }
    }
}
