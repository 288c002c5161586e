package io.stave.server.cluster.wire;

import java.util.concurrent.TimeUnit;

/**
 * What time it is at the other end of a connection, in nanoseconds since that end has accepted it. What this end knows
 * is never later than the truth, for each message that tells the time has taken some itself. So what the other end is
 * to do until a time, it does not do later than this end believes, whatever the clocks of both say.
 */
final class RemoteClock {

    /**
     * What was heard counts for once or twice this time: clocks run apart, and stand still while a machine is asleep.
     */
    private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final long LEEWAY_NANOS = TimeUnit.MILLISECONDS.toNanos(Link.LEEWAY_MILLIS);

    /** However long a leader has waited for a majority, it leaves a little more than this for the way to this node. */
    private static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(70);

    // For the event loop: by how much that clock is ahead of this one, at least, as was heard in this window and
    // before.
    private long lately;
    private long before;
    private long since;

    private volatile long ahead;

    /**
     * Creates it when the connection is up, so the other end has accepted it.
     *
     * @param now by the monotonic clock of this end, as everywhere here
     */
    RemoteClock(long now) {
        lately = -now;
        before = lately;
        ahead = lately;
        since = now;
    }

    /** A message has come that was sent at a time of the other end. */
    void heard(long time, long now) {
        if (now - since > WINDOW_NANOS) {
            before = lately;
            lately = time - now;
            since = now;
        } else {
            lately = Math.max(lately, time - now);
        }
        ahead = Math.max(before, lately);
    }

    /**
     * Whether an answer was so long on its way that a lifetime may be over which began when it was given.
     *
     * @param time of the other end when it has sent the answer
     * @param asked when this end has sent the request
     */
    boolean isLate(long time, long asked, long now) {
        return now - asked > LEEWAY_NANOS && at(now) - time > LATE_NANOS;
    }

    /** The time there, at least. */
    long at(long now) {
        return now + ahead;
    }
}
