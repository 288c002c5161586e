package io.stave.crash.check;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Checks mutual exclusion for a lock with a TTL. A client may assume that it holds the lock from the response until, by
 * its own clock, the TTL ends or it starts to release it. These intervals must not overlap.
 */
public final class LockHistory {

    /** By so much a busy client may notice an answer late, and then count from too late a time. */
    public static final long NOTICED_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private static final long FORGOTTEN_NANOS = TimeUnit.MINUTES.toNanos(2);

    /** A holder and when he is sure; the token is 0 if he has none that grows. */
    private record Hold(String by, long since, long until, long token) {}

    private final List<Hold> holds = new ArrayList<>();

    /**
     * Judges that somebody has got the lock, or has extended it.
     *
     * @param by who, with a name that nobody else has had
     * @param asked when he asked for it
     */
    public synchronized void taken(String by, long asked, long since, long until, long token) {
        holds.removeIf(hold -> since - hold.until > FORGOTTEN_NANOS);
        for (Hold other : holds) {
            long both = Math.min(other.until, until) - Math.max(other.since, since);
            if (!other.by.equals(by) && both > NOTICED_NANOS) {
                throw new AssertionError(
                        "a lock has two holders for " + both / 1_000_000 + " ms: " + other.by + " and " + by);
            }
            if (other.since < asked && token != 0 && token <= other.token) {
                throw new AssertionError(by + " has token " + token + ", after " + other.by + " had " + other.token);
            }
        }
        holds.add(new Hold(by, since, until, token));
    }

    /** Says that a holder is about to release it. */
    public synchronized void released(String by, long at) {
        holds.replaceAll(hold ->
                hold.by.equals(by) && hold.until > at ? new Hold(by, Math.min(hold.since, at), at, hold.token) : hold);
    }

    /** Judges that a write has come through that depends on a token; somebody else may have had a later one. */
    public synchronized void used(String by, long asked, long token) {
        for (Hold other : holds) {
            if (other.since < asked && other.token > token) {
                throw new AssertionError(
                        by + " could write with token " + token + ", after " + other.by + " had " + other.token);
            }
        }
    }
}
