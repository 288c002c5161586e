package io.stave.server.service;

/**
 * How times are written down where keys expire by another clock than the time of day, as in the log of a cluster.
 *
 * @param now what time it is there, from which on lifetimes count
 * @param behind by how many milliseconds that clock is behind the time of day
 */
public record Times(long now, long behind) {

    /** Where a replica keeps how far the time of its log is behind the time of day; 0 if there is no such record. */
    public static final Key BEHIND = Key.ofServers("behind");

    /** {@return an expiry that was given as {@link Command} has it, as a point in time of that clock} */
    public long of(long expiry) {
        if (Command.isLifetime(expiry)) {
            return now + Command.KEEP_EXPIRY - expiry;
        }
        return expiry == Value.NEVER || expiry == Command.KEEP_EXPIRY ? expiry : at(expiry);
    }

    /** {@return a time of day as that clock has it} */
    long at(long timeOfDay) {
        return Math.max(Value.NEVER + 1, timeOfDay - behind);
    }
}
