package io.stave.server.cluster.handoff;

import io.stave.server.cluster.node.HandOffStore.Item;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The time by which nodes note when they take writes alone: that of the log that all nodes have. It never goes back.
 *
 * <p>A log's time stands still while nobody leads its group, when a node that is cut off counts on. So what was noted
 * here may be unsure, and the logs of shards come apart from this one: a time has to be put in terms of the shard's log
 * before it is judged there. If that has stood still meanwhile, the write counts as older than it is, and gives way.
 */
final class LogTimes {

    /** The times of two leaders differ by less. */
    private static final long STOOD_MILLIS = 500;

    private final LongSupplier nanos;
    private final LongSupplier log;

    // Guarded by this.

    /** By how much the log was ahead of the monotonic clock, at most. */
    private long ahead = Long.MIN_VALUE;

    private long last;
    private long unsureUntil;

    /**
     * Creates it.
     *
     * @param nanos the monotonic clock
     * @param log what time it is in the log, as far as this node knows
     */
    LogTimes(LongSupplier nanos, LongSupplier log) {
        this.nanos = nanos;
        this.log = log;
    }

    /** The time now. */
    synchronized long now() {
        long time = log.getAsLong();
        long now = time - TimeUnit.NANOSECONDS.toMillis(nanos.getAsLong());
        if (ahead > now + STOOD_MILLIS) {
            unsureUntil(last);
            ahead = now;
        }
        ahead = Math.max(ahead, now);
        last = Math.max(last, time);
        return last;
    }

    /**
     * A write was taken at this time, here or by a node that has this one keep a copy: later than now if another one of
     * its key came just before.
     */
    synchronized void took(long time) {
        last = Math.max(last, time);
        if (isUnsure(time - 1)) {
            unsureUntil(time);
        }
    }

    /** What a node has taken, as it is to be judged by a log in which it is this time now. */
    Item inLog(Item item, long there) {
        long taken = item.write().taken();
        return item.at(Math.max(item.write().since(), taken + there - log.getAsLong()), !isUnsure(taken));
    }

    /**
     * Says that what this node took up to a time may be older than it says: a restart forgets how far it had counted.
     */
    synchronized void unsureUntil(long time) {
        unsureUntil = Math.max(unsureUntil, time);
    }

    private synchronized boolean isUnsure(long taken) {
        return taken <= unsureUntil;
    }
}
