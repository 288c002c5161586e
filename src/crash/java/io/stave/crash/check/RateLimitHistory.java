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
     * @param turn the number of the granted permit, or 0 if none was left
     * @param before the result of {@link #ask}
     */
    public synchronized void answered(long turn, long before) {
        if (turn == 0) {
            asked--;
        }
        long used = turn == 0 ? LIMIT : turn;
        if (used > asked) {
            throw new AssertionError(asked + " requests or fewer consumed " + used + " permits");
        }
        if (turn != 0 && (turn > LIMIT || turn <= before || !granted.add(turn))) {
            throw new AssertionError(KeyHistory.LOST + "permit " + turn + " was granted after permit " + granted);
        }
        highest = Math.max(highest, used);
    }
}
