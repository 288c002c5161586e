package io.stave.engine.keydir;

/**
 * Decides which of two records of a key counts (I3): the one with the larger sequence. A record and its copy that a
 * merge made have the same sequence; of these the one in the segment with the larger id counts, then the one with the
 * larger offset.
 *
 * <p>While a keydir is filled it stores an order for each record: the sequence, shifted left by one, and a bit for
 * tombstones.
 *
 * @since 0.1
 */
public final class RecordOrder {

    private static final long TOMBSTONE = 1;

    /** The order of a put made while the keydir is being filled. It is newer than every record on disk. */
    public static final long LIVE_PUT = -2;

    /** The same for a removal. */
    public static final long LIVE_TOMBSTONE = LIVE_PUT | TOMBSTONE;

    private RecordOrder() {}

    /**
     * The order of a record.
     *
     * @param sequence of the record, 63 bits
     * @param tombstone whether the record is a tombstone
     * @return both in one number
     * @throws IllegalArgumentException if the sequence is negative
     */
    public static long of(long sequence, boolean tombstone) {
        if (sequence < 0) {
            throw new IllegalArgumentException("sequence " + sequence + ": must not be negative");
        }
        return sequence << 1 | (tombstone ? TOMBSTONE : 0);
    }

    static long sequence(long order) {
        return order >>> 1;
    }

    /**
     * Whether it is that of a tombstone.
     *
     * @param order of a record
     * @return whether the record is a tombstone
     */
    public static boolean isTombstone(long order) {
        return (order & TOMBSTONE) != 0;
    }

    /**
     * Counts a tombstone.
     *
     * @param order of a record
     * @return 1 if it is a tombstone, else 0
     */
    public static int tombstones(long order) {
        return (int) (order & TOMBSTONE);
    }

    /**
     * Compares two records of one key; both locations packed as by {@link Location#pack}.
     *
     * @param order of the one
     * @param segment of the one: the low 32 bits of its id
     * @param packed offset, length and flags of the one
     * @param otherOrder of the other
     * @param otherSegment of the other
     * @param otherPacked of the other
     * @return more than 0 if the one counts, less than 0 if the other does, 0 if they are the same record
     */
    public static int compare(
            long order, int segment, long packed, long otherOrder, int otherSegment, long otherPacked) {
        int newer = Long.compareUnsigned(order, otherOrder);
        if (newer == 0) {
            newer = Integer.compareUnsigned(segment, otherSegment);
        }
        if (newer == 0) {
            newer = Integer.compare(Location.offset(packed), Location.offset(otherPacked));
        }
        return newer;
    }
}
