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

    /** Requests that have taken a turn, or may have. */
    private long asked;

    private long highest;

    /** Notes a request that is about to be sent; returns the highest turn that somebody was granted before. */
    public synchronized long ask() {
        asked++;
        return highest;
    }

    /** A request was told that nothing was written. */
    public synchronized void refused() {
        asked--;
    }

    /**
     * Judges an answer.
     *
     * @param turn 0 if none was left
     * @param before what {@link #ask} has returned
     */
    public synchronized void answered(long turn, long before) {
        if (turn == 0) {
            asked--;
        }
        long used = turn == 0 ? LIMIT : turn;
        if (used > asked) {
            throw new AssertionError(asked + " requests at most have taken " + used + " turns");
        }
        if (turn != 0 && (turn > LIMIT || turn <= before || !granted.add(turn))) {
            throw new AssertionError(KeyHistory.LOST + "turn " + turn + " is granted after " + granted);
        }
        highest = Math.max(highest, used);
    }
}
