package io.stave.engine.write;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.log.GroupRecords;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Shows transactions the writes that are admitted but not yet published, and reports later ones to their ranges. It
 * shares the lock and the groups of the {@link WriteQueue}. Groups are recycled, so everything is returned as a copy.
 *
 * <p>A cursor misses no write. One that is admitted after its {@link RangeWatch} was added is reported to the watch. An
 * earlier one is either among the {@link PendingKeys} that the cursor gets at that moment, or already published.
 */
final class PendingWrites {

    /** Sorting this many keys holds the lock for about a millisecond. */
    private static final int MAX_SORTED_RECORDS = 4096;

    /** Removing this many watches holds it for less than that. */
    private static final int WATCHES_PER_LOCK = 1024;

    /**
     * The latest pending record of a key.
     *
     * @param value null for a tombstone, or if it was not asked for
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    record Found(long sequence, boolean tombstone, long expiry, byte @Nullable [] value) {

        /** The record cannot be copied under the lock, so the reader has to wait until it is published. */
        static final Found UNREADABLE = new Found(0, false, 0, null);

        boolean isReadable() {
            return sequence != 0;
        }
    }

    private final Mutex lock;

    @GuardedBy("lock")
    private final GroupQueue groups;

    @GuardedBy("lock")
    private final RangeWatches watches = new RangeWatches();

    @GuardedBy("lock")
    private PendingKeys keys = PendingKeys.NONE;

    PendingWrites(Mutex lock, GroupQueue groups) {
        this.lock = lock;
        this.groups = groups;
    }

    /** Returns null if the key has no pending record. */
    @Nullable
    Found find(Fingerprint fingerprint, KeyBytes key, boolean withValue) {
        StackGuard.ensureRoom();
        lock.lock();
        try {
            GroupQueue.PendingDrop drop = groups.findDrop(fingerprint.high, fingerprint.low, key);
            if (drop != null) {
                return new Found(drop.sequence(), true, RecordFormat.NO_EXPIRY, null);
            }
            WriteGroup group = groups.find(fingerprint.high, fingerprint.low);
            if (group == null) {
                return null;
            }
            GroupRecords records = group.records;
            int i = records.find(fingerprint.high, fingerprint.low);
            boolean copy = withValue && records.isPut(i);
            if (!records.hasKey(i, key) || (copy && (records.isBlob(i) || records.length(i) > WriteRequest.LARGE))) {
                return Found.UNREADABLE;
            }
            return new Found(
                    records.sequence(i), !records.isPut(i), records.expiry(i), copy ? records.copyValue(i) : null);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Starts to report writes to a watch, and returns those that are pending. Returns null if there are too many, or if
     * one drops part of its range. The caller must then wait until they are published before it reads.
     */
    @Nullable
    PendingKeys watch(RangeWatch watch) {
        StackGuard.ensureRoom();
        lock.lock();
        try {
            watches.add(watch);
            List<WriteGroup> unfinished = groups.unfinished();
            long count = 0;
            for (WriteGroup group : unfinished) {
                count += group.records.count();
            }
            if (count > MAX_SORTED_RECORDS || groups.findDrop(watch.bounds()) != null) {
                return null;
            }
            keys = keys.update(unfinished);
            return keys;
        } finally {
            lock.unlock();
        }
    }

    void unwatch(List<RangeWatch> ended) {
        for (int from = 0; from < ended.size(); from += WATCHES_PER_LOCK) {
            if (from > 0) {
                lock.yieldToWaiters();
            }
            lock.lock();
            try {
                for (int i = from; i < Math.min(ended.size(), from + WATCHES_PER_LOCK); i++) {
                    watches.remove(ended.get(i));
                }
            } finally {
                lock.unlock();
            }
        }
    }

    /** Reports the writes of a request to the watches. */
    @SuppressWarnings("GuardedBy") // the caller holds the same lock through its own field
    void admitted(WriteRequest request) {
        assert lock.isHeldByCurrentThread();
        watches.admitted(request);
    }

    /** Frees the sorted keys once nothing is pending. */
    @SuppressWarnings("GuardedBy") // as above
    void drained() {
        assert lock.isHeldByCurrentThread();
        keys = PendingKeys.NONE;
    }
}
