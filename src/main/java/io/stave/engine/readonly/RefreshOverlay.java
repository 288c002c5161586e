package io.stave.engine.readonly;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyRange;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The changes of an {@link IncrementalRefresh}: for each key the location of its newest record, or that the key is
 * absent.
 *
 * <p>An open-addressed hash table on the heap, about 50 bytes a key, filled by one thread before readers see it.
 */
final class RefreshOverlay implements Overlay {

    /** Takes each change once. */
    @FunctionalInterface
    interface Visitor {
        /** The key has this location, valid during the call, or none. */
        void change(long high, int low, @Nullable Location at);
    }

    private static final byte EMPTY = 0;
    private static final byte PUT = 1;
    private static final byte DELETE = 2;

    private static final int FIRST_SLOTS = 64;

    private byte[] kinds = new byte[FIRST_SLOTS];
    private long[] highs = new long[FIRST_SLOTS];
    private int[] lows = new int[FIRST_SLOTS];
    private int[] segments = new int[FIRST_SLOTS];
    private int[] offsets = new int[FIRST_SLOTS];
    private int[] lengths = new int[FIRST_SLOTS];
    private byte[] flags = new byte[FIRST_SLOTS];
    private int count;

    /** The number of keys that have changed. */
    int count() {
        return count;
    }

    /** The newest record of the key now lies at this place. */
    void put(long high, int low, int segment, int offset, int length, int newFlags) {
        int at = claim(high, low);
        kinds[at] = PUT;
        segments[at] = segment;
        offsets[at] = offset;
        lengths[at] = length;
        flags[at] = (byte) newFlags;
    }

    /** The key is absent now. */
    void delete(long high, int low) {
        int at = claim(high, low); // first, because it may replace the arrays
        kinds[at] = DELETE;
    }

    @Override
    public Answer find(long high, int low, Location out) {
        int at = slot(high, low);
        switch (kinds[at]) {
            case EMPTY:
                return Answer.UNKNOWN;
            case DELETE:
                return Answer.ABSENT;
            default:
                fill(at, out);
                return Answer.PRESENT;
        }
    }

    /** Shows all changes, in no order. */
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

    /**
     * Writes the changes to the keydir while the overlay hides them from readers. Tombstone bytes are counted
     * elsewhere.
     */
    void settle(Keydir keydir, LiveSegments segments) {
        Location previous = new Location();
        Key noKey = new KeyRange(); // readers use the compact keydir, which needs only the fingerprint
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

    /** Returns the slot of a key, which is reserved for it. */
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
     * Returns the slot of a key, or the empty slot where it belongs. Half of all slots are empty, and fingerprints are
     * random, so the search is short.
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
