package io.stave.engine.readonly;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The pending changes of an {@link IncrementalRefresh}. Maps each changed key to its new location, or marks it as
 * deleted.
 *
 * <p>This is an on-heap open-addressing hash table of about 50 bytes per key. One thread fills it before it is
 * published to readers. A compact keydir would cost tens of kilobytes for each refresh, however small.
 */
final class RefreshOverlay implements Overlay {

    /** Receives each change once. */
    @FunctionalInterface
    interface Visitor {
        /** {@code at} is the key's location, valid only during the call, or null for a delete. */
        void change(long high, int low, @Nullable Location at);
    }

    // A slot has three words: high, low << 32 | segment, and the packed location.
    private static final int SLOT = 3;
    private static final int INITIAL_SLOTS = 64;

    // Location words that no record has: it starts after the segment header, and ends below 2 GiB.
    private static final long EMPTY = 0;
    private static final long DELETED = -1;

    private long[] table = new long[SLOT * INITIAL_SLOTS];
    private int count;

    /** The number of changed keys. */
    int count() {
        return count;
    }

    /** Records a key's new location. */
    void put(long high, int low, int segment, int offset, int length, int flags) {
        set(high, low, segment, Location.pack(offset, length, flags));
    }

    /** Records that a key was deleted. */
    void delete(long high, int low) {
        set(high, low, 0, DELETED);
    }

    @Override
    public Result find(long high, int low, Location out) {
        int at = slot(high, low);
        if (table[at + 2] == EMPTY) {
            return Result.UNKNOWN;
        }
        return locate(at, out) ? Result.PRESENT : Result.ABSENT;
    }

    /** Visits all changes in no particular order. */
    void forEach(Visitor visitor) {
        Location location = new Location();
        for (int at = 0; at < table.length; at += SLOT) {
            if (table[at + 2] != EMPTY) {
                visitor.change(table[at], low(table, at), locate(at, location) ? location : null);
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

    /** Reads the location of a used slot, or returns false for a delete. */
    private boolean locate(int at, Location out) {
        if (table[at + 2] == DELETED) {
            return false;
        }
        out.set((int) table[at + 1], table[at + 2]);
        return true;
    }

    private static int low(long[] slots, int at) {
        return (int) (slots[at + 1] >>> 32);
    }

    private void set(long high, int low, int segment, long location) {
        if (2 * SLOT * count == table.length) {
            grow();
        }
        int at = slot(high, low);
        count += table[at + 2] == EMPTY ? 1 : 0;
        table[at] = high;
        table[at + 1] = (long) low << 32 | Integer.toUnsignedLong(segment);
        table[at + 2] = location;
    }

    /**
     * Returns the slot of a key, or the empty slot where it belongs. Probes are short, because the table is at most
     * half full and fingerprints are uniform.
     */
    private int slot(long high, int low) {
        int at = SLOT * ((int) high & (table.length / SLOT - 1));
        while (table[at + 2] != EMPTY && (table[at] != high || low(table, at) != low)) {
            at = (at + SLOT) % table.length;
        }
        return at;
    }

    private void grow() {
        long[] old = table;
        table = new long[2 * old.length];
        for (int at = 0; at < old.length; at += SLOT) {
            if (old[at + 2] != EMPTY) {
                System.arraycopy(old, at, table, slot(old[at], low(old, at)), SLOT);
            }
        }
    }
}
