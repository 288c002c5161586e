package io.stave.kafka;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.apache.kafka.common.IsolationLevel;
import org.jspecify.annotations.Nullable;

/**
 * The newest keys of a window or session store in the order of time, on the heap. The store is sorted by key, so
 * without it a query for all keys of a short time range would visit every key.
 *
 * <p>It stays empty until the first such query. That <i>fills</i> it from the store, while writes already update it.
 * When it is full, it evicts the oldest keys. It may have keys that no longer exist, and has those of buffered puts.
 *
 * <p>The store's lock guards it.
 */
final class TimeIndex {
    static final int MAX_BYTES = 4 << 20;

    /** A tree node and an array header. */
    private static final int BYTES_PER_KEY = 40 + 16;

    private final Layout layout;
    private final TreeSet<byte[]> keys;

    /** Keys that a buffered delete has taken out. Readers of committed data still need them. */
    private final TreeSet<byte[]> deleted;

    private boolean active;
    private long bytes;
    private long filledFrom = Long.MAX_VALUE;
    private long newestEvicted = -1;

    TimeIndex(Layout layout) {
        this.layout = layout;
        this.keys = new TreeSet<>(Comparator.comparingLong(layout::time).thenComparing(Arrays::compareUnsigned));
        this.deleted = new TreeSet<>(keys.comparator());
    }

    /** Returns whether the caller should {@link #add} all keys from this time on, and then call {@link #filled}. */
    boolean startFill(long minTime, TransactionBuffer buffer) {
        if (!active) {
            active = true;
            buffer.writes().forEach(write -> update(write.key(), write.value()));
        }
        return minTime < filledFrom && fits(minTime);
    }

    /** Whether no key from this time on has been evicted. */
    boolean fits(long minTime) {
        return minTime > newestEvicted;
    }

    void filled(long minTime) {
        filledFrom = Math.min(filledFrom, minTime);
    }

    void add(byte[] key) {
        if (active && fits(layout.time(key)) && keys.add(key)) {
            bytes += BYTES_PER_KEY + key.length;
            while (bytes > MAX_BYTES) {
                newestEvicted = layout.time(keys.first());
                remove(keys.first());
            }
        }
    }

    /** Records a write to the store: a put, or a delete if the value is null. */
    void update(byte[] key, byte @Nullable [] value) {
        if (value == null) {
            remove(key);
        } else {
            add(key);
        }
    }

    /** As {@link #update}, for a write that may be rolled back. */
    void updateBuffered(byte[] key, byte @Nullable [] value) {
        if (value != null) {
            add(key);
        } else if (remove(key)) {
            deleted.add(key);
        }
    }

    void endTransaction(boolean committed) {
        if (!committed) {
            deleted.forEach(this::add);
        }
        deleted.clear();
    }

    private boolean remove(byte[] key) {
        boolean removed = active && keys.remove(key);
        if (removed) {
            bytes -= BYTES_PER_KEY + key.length;
        }
        return removed;
    }

    /** Returns the keys within inclusive bounds of time in the store's order, or null if some may be missing. */
    @Nullable
    List<byte[]> between(long minTime, long maxTime, boolean forward, IsolationLevel isolation) {
        if (filledFrom == Long.MAX_VALUE || minTime < filledFrom || !fits(minTime)) {
            return null;
        }
        List<byte[]> found = within(keys, minTime, maxTime);
        if (isolation == IsolationLevel.READ_COMMITTED) {
            within(deleted, minTime, maxTime).stream()
                    .filter(key -> !keys.contains(key))
                    .forEach(found::add);
        }
        Comparator<byte[]> order = Arrays::compareUnsigned;
        found.sort(forward ? order : order.reversed());
        return found;
    }

    private List<byte[]> within(NavigableSet<byte[]> set, long minTime, long maxTime) {
        List<byte[]> found = new ArrayList<>();
        for (byte[] key : set.descendingSet()) {
            long time = layout.time(key);
            if (time < minTime) {
                break;
            }
            if (time <= maxTime) {
                found.add(key);
            }
        }
        return found;
    }
}
