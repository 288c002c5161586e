package io.stave.crash.check;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Checks mutual exclusion for a lock with a TTL. A client may assume that it holds the lock from the response until, by
 * its own clock, the TTL ends or it starts to release it. These intervals must not overlap.
 */
public final class LockHistory {

    /** Tolerance for a busy client that notices a response late and so starts counting too late. */
    public static final long NOTICED_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private static final long FORGOTTEN_NANOS = TimeUnit.MINUTES.toNanos(2);

    /** A holder and the interval in which it is sure to hold the lock; the token is 0 without a fencing token. */
    private record Hold(String by, long since, long until, long token) {}

    private final List<Hold> holds = new ArrayList<>();

    /**
     * Checks an acquisition or extension of the lock.
     *
     * @param by the holder's unique name
     * @param asked when the holder sent its request
     */
    public synchronized void taken(String by, long asked, long since, long until, long token) {
        holds.removeIf(hold -> since - hold.until > FORGOTTEN_NANOS);
        for (Hold other : holds) {
            long both = Math.min(other.until, until) - Math.max(other.since, since);
            if (!other.by.equals(by) && both > NOTICED_NANOS) {
                throw new AssertionError(
                        "a lock had two holders for " + both / 1_000_000 + " ms: " + other.by + " and " + by);
            }
            if (other.since < asked && token != 0 && token <= other.token) {
                throw new AssertionError(by + " has token " + token + ", after " + other.by + " had " + other.token);
            }
        }
        holds.add(new Hold(by, since, until, token));
    }

    /** Records that a holder is about to release the lock. */
    public synchronized void released(String by, long at) {
        holds.replaceAll(hold ->
                hold.by.equals(by) && hold.until > at ? new Hold(by, Math.min(hold.since, at), at, hold.token) : hold);
    }

    /** Checks a successful fenced write: no other holder may have had a higher token before it was sent. */
    public synchronized void used(String by, long asked, long token) {
        for (Hold other : holds) {
            if (other.since < asked && other.token > token) {
                throw new AssertionError(
                        by + " could write with token " + token + ", after " + other.by + " had " + other.token);
            }
        }
    }
}
