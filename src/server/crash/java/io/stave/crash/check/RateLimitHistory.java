package io.stave.crash.check;

import java.util.HashSet;
import java.util.Set;

/**
 * Checks the permits granted by a rate limiter. Each permit must go to one client, in order, and no request may consume
 * two.
 */
public final class RateLimitHistory {

    public static final int LIMIT = 50;

    private final Set<Long> granted = new HashSet<>();

    /** The number of requests that have or may have taken a permit. */
    private long asked;

    private long highest;

    /** Records a request that is about to be sent, and returns the highest permit granted so far. */
    public synchronized long ask() {
        asked++;
        return highest;
    }

    /** Records that a request was rejected without writing anything. */
    public synchronized void refused() {
        asked--;
    }

    /**
     * Checks a response.
     *
     * @param permit the number of the granted permit, or 0 if none was left
     * @param before the result of {@link #ask}
     */
    public synchronized void checkResponse(long permit, long before) {
        if (permit == 0) {
            asked--;
        }
        long used = permit == 0 ? LIMIT : permit;
        if (used > asked) {
            throw new AssertionError(asked + " requests or fewer consumed " + used + " permits");
        }
        if (permit != 0 && (permit > LIMIT || permit <= before || !granted.add(permit))) {
            throw new AssertionError(KeyHistory.LOST + "permit " + permit + " was granted after permit " + granted);
        }
        highest = Math.max(highest, used);
    }
}
