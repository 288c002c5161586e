package io.stave.engine.readonly;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The pending changes of an {@link IncrementalRefresh}. Maps each changed key to its new location, or marks it as
 * deleted.
 *
 * <p>This is an open-addressing hash table of 43 to 85 bytes per key, off-heap once it is large. One thread fills it
 * before it is published to readers. Unlike a keydir, it keeps sequences and deletes.
 */
final class RefreshOverlay implements Overlay {

    /** Receives each change once. */
    @FunctionalInterface
    interface Visitor {
        /** {@code at} is the key's location, valid only during the call, or null for a delete. */
        void change(long high, int low, @Nullable Location at);
    }

    /** The maximum number of keys, for which the table takes 1 GiB. */
    static final int MAX_KEYS = 3 << 23;

    /** Just after the table has grown. */
    static final int MAX_BYTES_PER_KEY = 85;

    /** The location of a deleted key. No record has it, since segments end below 2 GiB. */
    static final long DELETED = -1;

    /** The location in an empty slot. No record has it, since segments start with a header. */
    private static final long EMPTY = 0;

    // The fields of a slot.
    private static final int HIGH = 0;
    private static final int LOW = HIGH + Long.BYTES;
    private static final int SEGMENT = LOW + Integer.BYTES;
    private static final int LOCATION = SEGMENT + Integer.BYTES;
    private static final int SEQUENCE = LOCATION + Long.BYTES;
    private static final int SLOT = SEQUENCE + Long.BYTES;

    private static final int INITIAL_SLOTS = 64;
    private static final int MAX_HEAP_BYTES = 4 << 20;

    private final TableMemory memory;
    private ByteBuffer table;
    private int count;

    RefreshOverlay(TableMemory memory) {
        this.memory = memory;
        this.table = allocate(SLOT * INITIAL_SLOTS);
    }

    /** The number of changed keys. */
    int count() {
        return count;
    }

    /**
     * Records a change, unless the key has one with at least this sequence.
     *
     * @param location from {@link Location#pack}, or {@link #DELETED}
     * @return whether the key is new to this overlay
     */
    boolean offer(long high, int low, long sequence, int segment, long location) {
        if (count == table.capacity() / SLOT / 4 * 3) {
            grow();
        }
        int at = slot(high, low);
        boolean added = isEmpty(table, at);
        if (added || sequence > table.getLong(at + SEQUENCE)) {
            table.putLong(at + HIGH, high)
                    .putInt(at + LOW, low)
                    .putInt(at + SEGMENT, segment)
                    .putLong(at + LOCATION, location)
                    .putLong(at + SEQUENCE, sequence);
        }
        count += added ? 1 : 0;
        return added;
    }

    @Override
    public Result find(long high, int low, Location out) {
        int at = slot(high, low);
        if (isEmpty(table, at)) {
            return Result.UNKNOWN;
        }
        return locate(at, out) ? Result.PRESENT : Result.ABSENT;
    }

    /** Visits all changes in no particular order. */
    void forEach(Visitor visitor) {
        Location location = new Location();
        for (int at = 0; at < table.capacity(); at += SLOT) {
            if (!isEmpty(table, at)) {
                visitor.change(
                        table.getLong(at + HIGH), table.getInt(at + LOW), locate(at, location) ? location : null);
            }
        }
    }

    /** Applies the changes to the keydir while this overlay masks them from readers. Does not count tombstone bytes. */
    void applyTo(KeyDirectory keydir, LiveSegments segments) {
        Location previous = new Location();
        Key noKey = new KeySlice(); // readers use the compact keydir, which needs only the fingerprint
        forEach((high, low, at) -> {
            boolean replaced;
            if (at == null) {
                replaced = keydir.remove(high, low, noKey, previous);
            } else {
                Objects.requireNonNull(segments.get(at.segment)).addLive(at.length);
                replaced = keydir.put(high, low, noKey, at.segment, at.offset, at.length, at.flags, previous);
            }
            if (replaced) {
                segments.removeLive(previous);
            }
        });
    }

    /** Frees the table once its readers have left. */
    void release() {
        retire(table);
    }

    /** Reads the location of a used slot, or returns false for a delete. */
    private boolean locate(int at, Location out) {
        long location = table.getLong(at + LOCATION);
        if (location == DELETED) {
            return false;
        }
        out.set(table.getInt(at + SEGMENT), location);
        return true;
    }

    private static boolean isEmpty(ByteBuffer slots, int at) {
        return slots.getLong(at + LOCATION) == EMPTY;
    }

    /** Returns the slot of a key, or the empty slot where it belongs. */
    private int slot(long high, int low) {
        int mask = table.capacity() - 1;
        int at = (SLOT * (int) high) & mask;
        while (!isEmpty(table, at) && (table.getLong(at + HIGH) != high || table.getInt(at + LOW) != low)) {
            at = (at + SLOT) & mask;
        }
        return at;
    }

    private void grow() {
        ByteBuffer old = table;
        table = allocate(2 * old.capacity());
        for (int at = 0; at < old.capacity(); at += SLOT) {
            if (!isEmpty(old, at)) {
                int to = slot(old.getLong(at + HIGH), old.getInt(at + LOW));
                for (int word = 0; word < SLOT; word += Long.BYTES) {
                    table.putLong(to + word, old.getLong(at + word));
                }
            }
        }
        retire(old);
    }

    private ByteBuffer allocate(int bytes) {
        return (bytes > MAX_HEAP_BYTES ? memory.allocate(bytes) : ByteBuffer.allocate(bytes))
                .order(ByteOrder.nativeOrder());
    }

    private void retire(ByteBuffer slots) {
        if (slots.capacity() > MAX_HEAP_BYTES) {
            memory.retire(slots);
        }
    }
}
