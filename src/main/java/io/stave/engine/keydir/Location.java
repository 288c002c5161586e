package io.stave.engine.keydir;

/**
 * The location of a record (segment, offset and length), plus the flags that the keydir stores with it.
 *
 * <p>In a slot, the offset, length and flags are packed into one word:
 *
 * <pre>
 *   63                              33 32                         7 6           0
 *  +----------------------------------+----------------------------+-------------+
 *  |           offset, 31 bits        |      length, 26 bits       | flags, 7 b. |
 *  +----------------------------------+----------------------------+-------------+
 * </pre>
 *
 * Mutable, so that a thread can reuse one instance across lookups. Not thread-safe.
 */
public final class Location {

    /** The maximum offset, which limits a segment to just under 2 GiB. */
    public static final int MAX_OFFSET = Integer.MAX_VALUE;

    /** The maximum record length in bytes. */
    public static final int MAX_LENGTH = (1 << 26) - 1;

    /** Flag: the record has an expiry. */
    public static final int EXPIRY = 1;

    /** Flag: the record refers to a blob. */
    public static final int BLOB = 2;

    private static final int FLAG_BITS = 7;
    private static final int LENGTH_BITS = 26;
    private static final int MAX_FLAGS = (1 << FLAG_BITS) - 1;
    private static final int OFFSET_SHIFT = LENGTH_BITS + FLAG_BITS;

    /** The low 32 bits of the segment's id. */
    public int segment;

    /** The record's offset in the segment file. */
    public int offset;

    /** The length of the whole record, including its header. */
    public int length;

    /** {@link #EXPIRY} and {@link #BLOB}. The other five bits are preserved but unused. */
    public int flags;

    public Location() {}

    /** Returns the flags for a record. */
    public static int flags(boolean expires, boolean blob) {
        return (expires ? EXPIRY : 0) | (blob ? BLOB : 0);
    }

    public Location copy() {
        Location copy = new Location();
        copy.set(segment, pack(offset, length, flags));
        return copy;
    }

    /** Sets this location from a segment and a word produced by {@link #pack}. */
    public void set(int newSegment, long packed) {
        segment = newSegment;
        offset = offset(packed);
        length = length(packed);
        flags = (int) packed & MAX_FLAGS;
    }

    /**
     * Packs an offset, length and flags into one word.
     *
     * @throws IllegalArgumentException if any of them is out of range
     */
    public static long pack(int offset, int length, int flags) {
        if (offset < 0 || length < 0 || length > MAX_LENGTH || flags < 0 || flags > MAX_FLAGS) {
            throw new IllegalArgumentException("offset " + offset + ", length " + length + ", flags " + flags
                    + ": must be in 0.." + MAX_OFFSET + ", 0.." + MAX_LENGTH + ", 0.." + MAX_FLAGS);
        }
        return (long) offset << OFFSET_SHIFT | (long) length << FLAG_BITS | flags;
    }

    /**
     * Returns a packed word with the same flags and a new offset and length.
     *
     * @throws IllegalArgumentException if either is out of range
     */
    public static long relocate(long packed, int offset, int length) {
        return pack(offset, length, (int) packed & MAX_FLAGS);
    }

    static int length(long packed) {
        return (int) (packed >>> FLAG_BITS) & MAX_LENGTH;
    }

    /** Extracts the offset from a packed word. */
    public static int offset(long packed) {
        return (int) (packed >>> OFFSET_SHIFT);
    }

    @Override
    public String toString() {
        return "segment " + Integer.toUnsignedString(segment) + ", offset " + offset + ", length " + length + ", flags "
                + flags;
    }
}
