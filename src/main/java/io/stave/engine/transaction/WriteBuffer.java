package io.stave.engine.transaction;

import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The writes of one attempt. A cursor skips a key of the store that the attempt has deleted or put. A loop of
 * {@code first()} and {@code delete} would skip ever more of them, so the buffer also remembers the <em>hidden</em>
 * intervals, in which every key of the store is one that the attempt has written.
 */
@SuppressWarnings("ByteBufferBackingArray") // keys wrap whole arrays
final class WriteBuffer {

    private final Map<ByteBuffer, BufferedWrite> writes = new LinkedHashMap<>();
    private long bytes;

    /** The keys of the puts. Built for the first cursor, so that other transactions do not sort. */
    private @Nullable NavigableSet<byte[]> sortedPuts;

    /** Disjoint and not adjacent, by lower bound. */
    private @Nullable NavigableMap<byte[], Bounds> hidden;

    /** The writes in the order of their keys' first writes. Must not be modified. */
    Map<ByteBuffer, BufferedWrite> all() {
        return writes;
    }

    /** The size of the records. */
    long bytes() {
        return bytes;
    }

    @Nullable
    BufferedWrite get(byte[] key) {
        return writes.isEmpty() ? null : writes.get(ByteBuffer.wrap(key));
    }

    /** By how much {@link #put} would change {@link #bytes}. */
    long growth(byte[] key, BufferedWrite write) {
        BufferedWrite replaced = get(key);
        return write.bytes(key.length) - (replaced == null ? 0 : replaced.bytes(key.length));
    }

    /** The array is retained. */
    void put(byte[] key, BufferedWrite write) {
        BufferedWrite replaced = writes.put(ByteBuffer.wrap(key), write);
        bytes += write.bytes(key.length) - (replaced == null ? 0 : replaced.bytes(key.length));
        if (sortedPuts != null && write.value() != null) {
            sortedPuts.add(key);
        } else if (sortedPuts != null) {
            sortedPuts.remove(key);
        }
    }

    /** Returns the first key within the bounds that has been put, or null. */
    byte @Nullable [] firstPut(Bounds bounds) {
        if (writes.isEmpty()) {
            return null;
        }
        NavigableSet<byte[]> sorted = sortedPuts == null ? sortPuts() : sortedPuts;
        if (sorted.isEmpty()) {
            return null;
        }
        byte[] to = bounds.to();
        byte[] first =
                !bounds.descending() ? sorted.ceiling(bounds.from()) : to == null ? sorted.last() : sorted.lower(to);
        return first != null && bounds.contains(first) ? first : null;
    }

    private NavigableSet<byte[]> sortPuts() {
        NavigableSet<byte[]> sorted = new TreeSet<>(Arrays::compareUnsigned);
        writes.forEach((key, write) -> {
            if (write.value() != null) {
                sorted.add(key.array());
            }
        });
        sortedPuts = sorted;
        return sorted;
    }

    /** Records that all keys of the store in this interval have been written. The attempt must have read it. */
    void hide(Bounds interval) {
        if (writes.isEmpty() || interval.isEmpty()) {
            return;
        }
        if (hidden == null) {
            hidden = new TreeMap<>(Arrays::compareUnsigned);
        }
        Bounds joined = interval;
        for (Bounds other = lastUpTo(hidden, joined.to());
                other != null && other.touches(joined);
                other = lastUpTo(hidden, joined.to())) {
            hidden.remove(other.from());
            joined = joined.span(other);
        }
        hidden.put(joined.from(), joined);
    }

    /** Returns the bounds without the hidden interval that they start in, if any. The result may be empty. */
    Bounds unhidden(Bounds bounds) {
        Bounds interval = hidden == null ? null : lastUpTo(hidden, bounds.descending() ? bounds.to() : bounds.from());
        if (interval == null) {
            return bounds;
        }
        if (bounds.descending()) {
            return Bounds.compare(bounds.to(), interval.to()) <= 0
                    ? new Bounds(bounds.from(), interval.from(), true)
                    : bounds;
        }
        byte[] end = interval.to();
        if (end == null) {
            return new Bounds(bounds.from(), bounds.from(), false);
        }
        return Bounds.compare(bounds.from(), end) < 0 ? new Bounds(end, bounds.to(), false) : bounds;
    }

    private static @Nullable Bounds lastUpTo(NavigableMap<byte[], Bounds> intervals, byte @Nullable [] key) {
        Map.Entry<byte[], Bounds> last = key == null ? intervals.lastEntry() : intervals.floorEntry(key);
        return last == null ? null : last.getValue();
    }
}
