package io.stave.server.service;

/**
 * Converts clients' TTLs and wall-clock expiry times to the clock by which a replica expires keys. In a cluster that is
 * the log time, a monotonic clock that may lag behind the wall clock.
 *
 * @param now the current time on that clock, from which TTLs count
 * @param behind how many milliseconds that clock is behind the wall clock
 */
public record ExpiryTimeBase(long now, long behind) {

    /** The record that stores how far a replica's log time is behind the wall clock, which is 0 if it is absent. */
    public static final NamespacedKey BEHIND = NamespacedKey.clusterRecord("behind");

    /** {@return a {@link Command} expiry as an absolute time on this clock} */
    public long of(long expiry) {
        if (Command.isLifetime(expiry)) {
            return now + Command.KEEP_EXPIRY - expiry;
        }
        return expiry == Value.NEVER || expiry == Command.KEEP_EXPIRY ? expiry : at(expiry);
    }

    /** {@return a wall-clock time on this clock} */
    long at(long timeOfDay) {
        return Math.max(Value.NEVER + 1, timeOfDay - behind);
    }
}
