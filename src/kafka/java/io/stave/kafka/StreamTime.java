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
 * <p>{@link PendingSessions} can <i>hold</i> entries beyond the retention. They are accepted and kept, but not live.
 *
 * <p>Only the holder of the store's lock modifies it.
 */
final class StreamTime implements InstantSource {
    private final long retention;
    private volatile long oldestRetained;
    private volatile long oldestHeld = Long.MAX_VALUE;
    private volatile long oldestLiveAtOpen;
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

    void holdAll() {
        oldestHeld = 0;
    }

    /** Stops holding the entries before this time. */
    void holdFrom(long time) {
        oldestHeld = Math.max(oldestHeld, time);
    }

    /** Continues from an earlier run. What that has held expires now, unless this run holds entries too. */
    void resume(Checkpoint checkpoint) {
        oldestLiveAtOpen = checkpoint.oldestLive;
        floor = oldestHeld == Long.MAX_VALUE ? checkpoint.oldestLive : checkpoint.oldestPresent;
    }

    void removeFloor() {
        floor = 0;
    }

    /** Advances the time to a write, and returns whether that is within the retention or held. */
    boolean observe(long time) {
        long oldest = oldestAt(time, retention);
        if (oldest > oldestRetained) {
            oldestRetained = oldest;
        }
        return time >= oldestAccepted();
    }

    /** Makes a put live if it is within the retention of this run. */
    void reveal(long time) {
        if (time < oldestLiveAtOpen && time >= oldestRetained) {
            oldestLiveAtOpen = 0;
        }
    }

    private long oldestAccepted() {
        return Math.min(oldestRetained, oldestHeld);
    }

    /** The oldest time that reads return. */
    long oldestLive() {
        return Math.max(oldestRetained, Math.max(oldestLiveAtOpen, floor));
    }

    /** The oldest time that is live or held. */
    long oldestPresent() {
        return Math.max(oldestAccepted(), floor);
    }

    /** Lets Stave discard the entries that are beyond the retention in this run, and not held. */
    void releaseExpired() {
        oldestKept = oldestAccepted();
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
