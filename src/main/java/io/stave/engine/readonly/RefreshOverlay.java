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
 * published to readers.
 */
final class RefreshOverlay implements Overlay {

    /** Receives each change once. */
    @FunctionalInterface
    interface Visitor {
        /** {@code at} is the key's location, valid only during the call, or null for a delete. */
        void change(long high, int low, @Nullable Location at);
    }

    private static final byte EMPTY = 0;
    private static final byte PUT = 1;
    private static final byte DELETE = 2;

    private static final int INITIAL_SLOTS = 64;

    private byte[] kinds = new byte[INITIAL_SLOTS];
    private long[] highs = new long[INITIAL_SLOTS];
    private int[] lows = new int[INITIAL_SLOTS];
    private int[] segments = new int[INITIAL_SLOTS];
    private int[] offsets = new int[INITIAL_SLOTS];
    private int[] lengths = new int[INITIAL_SLOTS];
    private byte[] flags = new byte[INITIAL_SLOTS];
    private int count;

    /** The number of changed keys. */
    int count() {
        return count;
    }

    /** Records a key's new location. */
    void put(long high, int low, int segment, int offset, int length, int newFlags) {
        int at = claim(high, low);
        kinds[at] = PUT;
        segments[at] = segment;
        offsets[at] = offset;
        lengths[at] = length;
        flags[at] = (byte) newFlags;
    }

    /** Records that a key was deleted. */
    void delete(long high, int low) {
        int at = claim(high, low); // a separate statement, because it may replace the arrays
        kinds[at] = DELETE;
    }

    @Override
    public Result find(long high, int low, Location out) {
        int at = slot(high, low);
        return switch (kinds[at]) {
            case EMPTY -> Result.UNKNOWN;
            case DELETE -> Result.ABSENT;
            default -> {
                fill(at, out);
                yield Result.PRESENT;
            }
        };
    }

    /** Visits all changes in no particular order. */
    void forEach(Visitor visitor) {
        Location location = new Location();
        for (int at = 0; at < kinds.length; at++) {
            if (kinds[at] == PUT) {
                fill(at, location);
                visitor.change(highs[at], lows[at], location);
            } else if (kinds[at] == DELETE) {
                visitor.change(highs[at], lows[at], null);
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

    private void fill(int at, Location out) {
        out.segment = segments[at];
        out.offset = offsets[at];
        out.length = lengths[at];
        out.flags = flags[at];
    }

    /** Returns the slot of a key, allocating one if needed. */
    private int claim(long high, int low) {
        int at = slot(high, low);
        if (kinds[at] != EMPTY) {
            return at;
        }
        if (2 * (count + 1) > kinds.length) {
            grow();
            at = slot(high, low);
        }
        highs[at] = high;
        lows[at] = low;
        count++;
        return at;
    }

    /**
     * Returns the slot of a key, or the empty slot where it belongs. Probes are short, because the table is at most
     * half full and fingerprints are uniform.
     */
    private int slot(long high, int low) {
        int mask = kinds.length - 1;
        int at = (int) high & mask;
        while (kinds[at] != EMPTY && (highs[at] != high || lows[at] != low)) {
            at = (at + 1) & mask;
        }
        return at;
    }

    private void grow() {
        RefreshOverlay larger = new RefreshOverlay();
        larger.allocate(2 * kinds.length);
        forEach((high, low, at) -> {
            if (at == null) {
                larger.delete(high, low);
            } else {
                larger.put(high, low, at.segment, at.offset, at.length, at.flags);
            }
        });
        kinds = larger.kinds;
        highs = larger.highs;
        lows = larger.lows;
        segments = larger.segments;
        offsets = larger.offsets;
        lengths = larger.lengths;
        flags = larger.flags;
    }

    private void allocate(int slots) {
        kinds = new byte[slots];
        highs = new long[slots];
        lows = new int[slots];
        segments = new int[slots];
        offsets = new int[slots];
        lengths = new int[slots];
        flags = new byte[slots];
    }
}
