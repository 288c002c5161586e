package io.stave.engine.transaction;

import io.stave.engine.format.segment.Drop;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.AbstractSet;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The writes of one attempt. A cursor skips a key of the store that the attempt has deleted or put. A loop of
 * {@code first()} and {@code delete} would skip ever more of them, so the buffer also remembers the <em>hidden</em>
 * intervals, in which every key of the store is one that the attempt has written.
 */
final class WriteBuffer {

    private final Map<BufferedWrite, BufferedWrite> writes = new LinkedHashMap<>();
    private long bytes;

    /** The keys of the puts. Built for the first cursor, so that other transactions do not sort. */
    private @Nullable NavigableSet<byte[]> sortedPuts;

    private @Nullable Intervals hidden;

    /** The commit drops these first. That is in order, because a drop removes the earlier puts in its range. */
    private @Nullable Intervals dropped;

    boolean isEmpty() {
        return writes.isEmpty() && dropped == null;
    }

    /** The ranges to drop before {@link #all} is written. */
    List<Bounds> dropped() {
        return dropped == null ? List.of() : List.copyOf(dropped.ranges());
    }

    /** The writes in the order of their keys' first writes. Must not be modified. */
    Collection<BufferedWrite> all() {
        return writes.keySet();
    }

    /** A view of their keys. */
    Set<ByteBuffer> keys() {
        return new AbstractSet<>() {
            @Override
            public Iterator<ByteBuffer> iterator() {
                return all().stream().map(write -> ByteBuffer.wrap(write.key())).iterator();
            }

            @Override
            public int size() {
                return writes.size();
            }
        };
    }

    /** The size of the records. */
    long bytes() {
        return bytes;
    }

    /** Returns a key's write, which is a delete if the key was dropped, or null. */
    @Nullable
    BufferedWrite get(byte[] key) {
        BufferedWrite written = written(key);
        return written == null && dropped != null && dropped.contains(key) ? BufferedWrite.delete(key) : written;
    }

    private @Nullable BufferedWrite written(byte[] key) {
        return writes.isEmpty() ? null : writes.get(BufferedWrite.delete(key));
    }

    /** By how much {@link #put} would change {@link #bytes}. */
    int growth(BufferedWrite write) {
        BufferedWrite replaced = writes.get(write);
        return write.bytes() - (replaced == null ? 0 : replaced.bytes());
    }

    void put(BufferedWrite write) {
        byte[] key = write.key();
        BufferedWrite replaced = writes.putIfAbsent(write, write);
        bytes += write.bytes() - (replaced == null ? 0 : replaced.bytes());
        if (replaced != null) {
            replaced.replaceWith(write);
        }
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
        NavigableSet<byte[]> sorted = new TreeSet<>(Bounds::compare);
        all().forEach(write -> {
            if (write.value() != null) {
                sorted.add(write.key());
            }
        });
        sortedPuts = sorted;
        return sorted;
    }

    /** Drops a range that is not empty. It is retained. */
    void drop(Bounds range) {
        for (byte[] key = firstPut(range); key != null; key = firstPut(range)) {
            bytes -= Objects.requireNonNull(writes.remove(BufferedWrite.delete(key)))
                    .bytes();
            Objects.requireNonNull(sortedPuts).remove(key);
        }
        dropped = dropped == null ? new Intervals() : dropped;
        dropped.add(range);
        bytes += Drop.length(range);
        hide(range);
    }

    /**
     * Records that all keys of the store in this interval have been written. The attempt has read or dropped it. It
     * must contain a write, so that there are never more intervals than writes.
     */
    void hide(Bounds interval) {
        if (!interval.isEmpty()) {
            hidden = hidden == null ? new Intervals() : hidden;
            hidden.add(interval);
        }
    }

    /** Returns the bounds without the hidden interval that they start in, if any. The result may be empty. */
    Bounds unhidden(Bounds bounds) {
        return hidden == null ? bounds : hidden.skipStart(bounds);
    }
}
