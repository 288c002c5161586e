package io.stave.engine.query.rangeindex;

import io.stave.engine.keydir.Location;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;

/**
 * Where scans have found the records of a {@link Leaf}'s keys, which saves later scans the keydir lookups. A writer
 * forgets a location before it replaces the record. A merge does not: until it has replaced the segment, the old copy
 * is as good as the new one, and readers check for that.
 *
 * <p>Reads take no lock, and changes require the publication lock. So that none is torn, a location is one word:
 *
 * <pre>
 *   segment - base, 22 bits | offset, 31 bits | length, 11 bits        0: unknown
 * </pre>
 */
public final class LeafLocations {

    private static final VarHandle WORD = MethodHandles.arrayElementVarHandle(long[].class);

    private static final int LENGTH_BITS = 11;
    private static final int OFFSET_BITS = 31;
    private static final int SEGMENT_BITS = Long.SIZE - OFFSET_BITS - LENGTH_BITS;

    /** This object and the header of its array. */
    private static final int OVERHEAD = 40;

    private final int base;
    private final long[] words;

    /** Creates unknown locations for {@code count} keys, whose segments are near this one. */
    LeafLocations(int count, int segment) {
        this(segment - (1 << (SEGMENT_BITS - 1)), new long[count]);
    }

    private LeafLocations(int base, long[] words) {
        this.base = base;
        this.words = words;
    }

    /** Fills in the location of key number {@code i}, or returns false if it is unknown. */
    public boolean get(int i, Location into) {
        long word = (long) WORD.getAcquire(words, i);
        into.segment = base + (int) (word >>> (OFFSET_BITS + LENGTH_BITS));
        into.offset = (int) (word >>> LENGTH_BITS) & Location.MAX_OFFSET;
        into.length = (int) word & ((1 << LENGTH_BITS) - 1);
        into.flags = 0;
        return word != 0;
    }

    /** Ignores a location that does not fit. */
    void set(int i, Location at) {
        int segment = at.segment - base;
        if (at.flags == 0 && at.length >>> LENGTH_BITS == 0 && segment >>> SEGMENT_BITS == 0) {
            WORD.setRelease(words, i, ((long) segment << OFFSET_BITS | at.offset) << LENGTH_BITS | at.length);
        }
    }

    void forget(int i) {
        WORD.setRelease(words, i, 0L);
    }

    /** Returns a copy with an unknown location at this position. */
    LeafLocations inserted(int i) {
        return new LeafLocations(base, Leaf.inserted(words, i, 0));
    }

    LeafLocations without(int i) {
        return new LeafLocations(base, Leaf.without(words, i));
    }

    long bytes() {
        return OVERHEAD + (long) Long.BYTES * words.length;
    }
}
