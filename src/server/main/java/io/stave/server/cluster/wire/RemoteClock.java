package io.stave.server.cluster.wire;

import java.util.concurrent.TimeUnit;

/**
 * A lower bound on the clock at the other end of a connection, in nanoseconds since that end accepted it. The estimate
 * is never ahead, because every timestamp takes time to arrive. So a deadline expressed in this clock passes on the
 * peer no later than this node expects, without synchronized clocks.
 */
final class RemoteClock {

    /** A sample counts for one to two windows, because clocks drift, and stop while a machine is suspended. */
    private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final long LEEWAY_NANOS = TimeUnit.MILLISECONDS.toNanos(PeerLink.LEEWAY_MILLIS);

    /** However long a leader has waited for a quorum, it leaves slightly more than this for the response's transit. */
    private static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(70);

    // The highest observed clock offset in the current and the previous window. Confined to the event loop.
    private long currentMax;
    private long previousMax;
    private long since;

    private volatile long ahead;

    /**
     * Called once the connection is up, and so after the peer has accepted it.
     *
     * @param now the local monotonic time, as in all methods here
     */
    RemoteClock(long now) {
        currentMax = -now;
        previousMax = currentMax;
        ahead = currentMax;
        since = now;
    }

    /** Records a message that the peer sent at {@code time} on its clock. */
    void observe(long time, long now) {
        if (now - since > WINDOW_NANOS) {
            previousMax = currentMax;
            currentMax = time - now;
            since = now;
        } else {
            currentMax = Math.max(currentMax, time - now);
        }
        ahead = Math.max(previousMax, currentMax);
    }

    /**
     * Whether a response took so long to arrive that a TTL it confirms may have run out.
     *
     * @param time when the peer sent the response, on its clock
     * @param asked when this node sent the request
     */
    boolean isLate(long time, long asked, long now) {
        return now - asked > LEEWAY_NANOS && at(now) - time > LATE_NANOS;
    }

    /** A lower bound on the peer's time. */
    long at(long now) {
        return now + ahead;
    }
}
