package io.stave.kafka;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The newest keys of a window or session store in the order of time, on the heap. The store is sorted by key, so
 * without it a query for all keys of a short time range would visit every key.
 *
 * <p>It stays empty until the first such query. That <i>fills</i> it from the store, while writes already update it.
 * When it is full, it evicts the oldest keys. It may have keys that no longer exist.
 *
 * <p>The store's lock guards it.
 */
final class TimeIndex {
    static final int MAX_BYTES = 4 << 20;

    /** A tree node and an array header. */
    private static final int BYTES_PER_KEY = 40 + 16;

    private final Layout layout;
    private final TreeSet<byte[]> keys;
    private boolean active;
    private long bytes;
    private long filledFrom = Long.MAX_VALUE;
    private long newestEvicted = -1;

    TimeIndex(Layout layout) {
        this.layout = layout;
        this.keys = new TreeSet<>(Comparator.comparingLong(layout::time).thenComparing(Arrays::compareUnsigned));
    }

    /** Returns whether the caller should {@link #add} all keys from this time on, and then call {@link #filled}. */
    boolean startFill(long minTime) {
        active = true;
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

    private void remove(byte[] key) {
        if (active && keys.remove(key)) {
            bytes -= BYTES_PER_KEY + key.length;
        }
    }

    /** Returns the keys within inclusive bounds of time in the store's order, or null if some may be missing. */
    @Nullable
    List<byte[]> between(long minTime, long maxTime, boolean forward) {
        if (filledFrom == Long.MAX_VALUE || minTime < filledFrom || !fits(minTime)) {
            return null;
        }
        List<byte[]> found = new ArrayList<>();
        for (byte[] key : keys.descendingSet()) {
            long time = layout.time(key);
            if (time < minTime) {
                break;
            }
            if (time <= maxTime) {
                found.add(key);
            }
        }
        Comparator<byte[]> order = Arrays::compareUnsigned;
        found.sort(forward ? order : order.reversed());
        return found;
    }
}
