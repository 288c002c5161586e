package io.stave.kafka;

import io.stave.WriteOptions;
import java.time.Instant;
import java.time.InstantSource;

/**
 * The stream time of a window or session store, and the clock by which Stave expires its entries.
 *
 * <p>An entry expires in Stave at its time plus one millisecond, and the clock shows the oldest time that must be kept.
 * The stored expiries thus do not depend on the retention, which may change between runs. The clock may lag behind
 * {@link #oldestLive()}, by which readers filter.
 *
 * <p>After an open, the time starts again with the first write, as with RocksDB, so a restart ends the effect of a
 * timestamp far in the future. What had expired in earlier runs is below the <i>floor</i>, and stays hidden. Before a
 * write below the floor, the store deletes those entries and removes the floor.
 *
 * <p>Only the holder of the store's lock modifies it.
 */
final class StreamTime implements InstantSource {
    private final long retention;
    private volatile long oldestAccepted;
    private volatile long floor;
    private volatile long oldestKept;

    StreamTime(long retention) {
        this.retention = retention;
    }

    static WriteOptions expiry(long time) {
        return WriteOptions.defaults().expiry(time == Long.MAX_VALUE ? null : Instant.ofEpochMilli(time + 1));
    }

    /** Returns the oldest time that is within the retention at a given stream time. */
    static long oldestAt(long now, long retention) {
        return now < retention ? 0 : Math.min(now - retention, Long.MAX_VALUE - 1) + 1;
    }

    void setFloor(long floor) {
        this.floor = floor;
    }

    /** Advances the time to a write, and returns whether that is within the retention. */
    boolean observe(long time) {
        long oldest = oldestAt(time, retention);
        if (oldest > oldestAccepted) {
            oldestAccepted = oldest;
        }
        return time >= oldestAccepted;
    }

    /** The oldest time that reads return. */
    long oldestLive() {
        return Math.max(oldestAccepted, floor);
    }

    /** Lets Stave discard the entries that are beyond the retention in this run. */
    void releaseExpired() {
        oldestKept = oldestAccepted;
    }

    @Override
    public long millis() {
        return oldestKept;
    }

    @Override
    public Instant instant() {
        return Instant.ofEpochMilli(oldestKept);
    }
}
