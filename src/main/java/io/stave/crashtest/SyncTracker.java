package io.stave.crashtest;

import io.stave.Durability;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Tracks how much of the log the store has promised to keep in a power cut. An fsync that the application has not asked
 * for promises nothing, since another run may not get it. Writes are named by their sequences. Not thread-safe.
 */
final class SyncTracker {

    private final NavigableSet<Long> requested = new TreeSet<>();

    /** The writes with {@link Durability#interval}, by the time in nanoseconds at which that has elapsed. */
    private final TreeMap<Long, Long> due = new TreeMap<>();

    private long durable;

    /** The application has asked for an fsync of the log up to this write. */
    void request(long sequence) {
        requested.add(sequence);
    }

    /** The log has been fsynced up to this write, for whatever reason. */
    void synced(long sequence) {
        NavigableSet<Long> met = requested.headSet(sequence, true);
        if (!met.isEmpty()) {
            promise(met.last());
            met.clear();
        }
    }

    /** The write is durable from this time on. */
    void promiseAt(long sequence, long nanos) {
        due.merge(nanos, sequence, Math::max);
    }

    /** The write is durable. */
    void promise(long sequence) {
        durable = Math.max(durable, sequence);
    }

    /** Returns the last write that is durable at this time, or 0. */
    long durable(long nanos) {
        while (!due.isEmpty() && due.firstKey() <= nanos) {
            promise(due.pollFirstEntry().getValue());
        }
        return durable;
    }
}
