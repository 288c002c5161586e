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
 * <p>After an open, the time starts again with the first write, as with RocksDB. Kafka's aggregations and joins forget
 * their own time too, and would silently compute from nothing if the store dropped what they accept. Until that write,
 * the time of the previous run hides expired entries from scans.
 *
 * <p>Only the holder of the store's lock modifies it.
 */
final class StreamTime implements InstantSource {
    private final long retention;
    private volatile long observed = -1;
    private volatile long previousRun = -1;
    private volatile long oldestKept;

    StreamTime(long retention) {
        this.retention = retention;
    }

    static WriteOptions expiry(long time) {
        return WriteOptions.defaults().expiry(time == Long.MAX_VALUE ? null : Instant.ofEpochMilli(time + 1));
    }

    /** The highest time written in this run or, if there is none, in the previous one. */
    long latest() {
        return Math.max(observed, previousRun);
    }

    void resume(long latest) {
        previousRun = latest;
    }

    void observe(long time) {
        previousRun = -1;
        if (time > observed) {
            observed = time;
        }
    }

    /** The oldest time that is within the retention. */
    long oldestLive() {
        return oldestAt(observed);
    }

    /** The oldest time that scans return. */
    long oldestScanned() {
        return oldestAt(latest());
    }

    private long oldestAt(long now) {
        return now < retention ? 0 : Math.min(now - retention, Long.MAX_VALUE - 1) + 1;
    }

    /** Lets Stave discard the entries that are beyond the retention. */
    void releaseExpired() {
        oldestKept = oldestLive();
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
