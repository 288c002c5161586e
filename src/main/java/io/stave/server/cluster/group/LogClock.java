package io.stave.server.cluster.group;

import io.stave.server.cluster.wire.Link;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The time of a group's log in milliseconds, by which its keys expire. It only grows, at the speed of the leader's
 * monotonic clock, and what the machines take for the time of day does not matter: a key that is to live for 30 seconds
 * does so.
 *
 * <p>A lifetime counts from the moment at which the write is acknowledged, which the leader does not know when it
 * appends the write. So entries are stamped {@link #SLACK_MILLIS} behind this time, and while a write waits for a
 * majority, the time stops when it has gone on by {@link #WAIT_MILLIS}. The rest is for the way of the answer.
 *
 * <p>Other nodes estimate it from what they apply and what the leader says each second, to go on with it if they lead.
 */
public final class LogClock {

    /** By so much keys may expire late; nearly all writes take less. */
    static final long SLACK_MILLIS = Link.LEEWAY_MILLIS;

    static final long WAIT_MILLIS = SLACK_MILLIS / 2;

    private static final long UNKNOWN = Long.MIN_VALUE / 2;

    /** A write that is not acknowledged yet, and the time at which it was appended. */
    static final class Stamp {
        private final long time;
        private final long begun;
        private boolean ended;

        private Stamp(long time, long begun) {
            this.time = time;
            this.begun = begun;
        }

        /** What the entry of the log says. */
        public long ofEntry() {
            return time - SLACK_MILLIS;
        }

        /** When something expires that is to live for so long. */
        long after(long millis) {
            return time + millis;
        }
    }

    private final LongSupplier nanos;

    // Guarded by this.

    /** By how much this time is ahead of the monotonic clock. */
    private long offset;

    /**
     * The same, as far as it is sure: the leader's time may have stopped since it was heard, for a write that another
     * leader must not let expire early.
     */
    private long sure;

    /** The same for the time of day, if the log has to {@link #reach} that and another node leads. */
    private long timeOfDay = UNKNOWN;

    /** Where a leader has had to go on to, though a write may wait. */
    private long reached;

    private boolean leads;

    /** In the order in which they were appended; empty while another node leads. */
    private final ArrayDeque<Stamp> underWay = new ArrayDeque<>();

    /**
     * Creates it.
     *
     * @param nanos the monotonic clock, as {@link System#nanoTime}
     */
    LogClock(LongSupplier nanos) {
        this.nanos = nanos;
        this.offset = UNKNOWN;
        this.sure = offset;
    }

    private long monotonic() {
        return nanos.getAsLong() / 1_000_000;
    }

    /** The time now. */
    public synchronized long millis() {
        long now = monotonic() + Math.max(offset, timeOfDay);
        Stamp oldest = underWay.peek();
        if (oldest != null && now > oldest.time + WAIT_MILLIS) {
            long stopped = Math.min(now, Math.max(oldest.time + WAIT_MILLIS, reached));
            offset -= now - stopped;
            return stopped;
        }
        return now;
    }

    /** The time by which expiries are judged now. */
    public long ofEntry() {
        return millis() - SLACK_MILLIS;
    }

    /** The same for a read that asks nobody, and so must not go by an estimate that may be ahead of the leader. */
    public synchronized long surelyReached() {
        return leads ? ofEntry() : monotonic() + Math.max(sure, timeOfDay) - SLACK_MILLIS;
    }

    /** An entry with this time was applied: it cannot be earlier, and was not much later when that was acknowledged. */
    synchronized void applied(long ofEntry) {
        if (!leads) {
            long least = ofEntry + SLACK_MILLIS - monotonic();
            offset = Math.max(offset, least);
            sure = Math.max(least, Math.min(sure, least + WAIT_MILLIS));
        }
    }

    /** The leader has just said what time it is. */
    synchronized void heard(long millis) {
        if (!leads) {
            offset = millis - monotonic();
            sure = offset;
            timeOfDay = UNKNOWN;
        }
    }

    /**
     * Goes on to where entries have this time, unless it is later already. Only a leader keeps it: a node that reaches
     * nobody has its own clock alone, which may be wrong.
     */
    synchronized void reach(long ofEntry) {
        long least = ofEntry + SLACK_MILLIS - monotonic();
        if (leads) {
            offset = Math.max(offset, least);
            reached = Math.max(reached, ofEntry + SLACK_MILLIS);
        } else {
            timeOfDay = least;
        }
    }

    /**
     * This node leads from now on, and has applied all entries up to one with this time. Its own are later by two
     * milliseconds at least: a write that a node took alone comes between, if it knew nothing later.
     */
    synchronized void lead(long ofEntry) {
        offset = Math.max(sure, ofEntry + 2 + SLACK_MILLIS - monotonic());
        timeOfDay = UNKNOWN;
        leads = true;
    }

    /** It does not any more. */
    synchronized void follow() {
        leads = false;
        reached = 0;
        sure = offset;
        underWay.clear();
    }

    /** Begins a write; returns null if this node does not lead, or has not applied yet what is before it. */
    synchronized @Nullable Stamp begin() {
        if (!leads) {
            return null;
        }
        Stamp stamp = new Stamp(millis(), monotonic());
        underWay.add(stamp);
        return stamp;
    }

    /**
     * Whether a write has taken so long that another node may lead by now, where it has expired before it is
     * acknowledged here.
     */
    boolean isLate(Stamp stamp) {
        return monotonic() - stamp.begun > WAIT_MILLIS;
    }

    /** Whether this node has led all the time since a write began. */
    synchronized boolean isUnderWay(Stamp stamp) {
        return underWay.contains(stamp);
    }

    /** The write is acknowledged, or never will be. */
    synchronized void end(Stamp stamp) {
        long unusedTime = millis(); // It has stopped for this write, also if nobody has looked meanwhile.
        stamp.ended = true;
        while (!underWay.isEmpty() && underWay.element().ended) {
            Stamp unused = underWay.remove();
        }
    }
}
