package io.stave.engine.keydir;

/**
 * Orders the records of one key (I3). The higher sequence wins. A record and its merge copy have the same sequence, so
 * ties go to the higher segment id, and then the higher offset.
 *
 * <p>While a keydir is being filled, it stores an <i>order</i> for each record: the sequence shifted left by one, with
 * the low bit set for a tombstone.
 */
public final class RecordOrder {

    private static final long TOMBSTONE = 1;

    /** The order of a put made while the keydir is being filled. It is newer than every record on disk. */
    static final long LIVE_PUT = -2;

    /** The same for a removal. */
    static final long LIVE_TOMBSTONE = LIVE_PUT | TOMBSTONE;

    /** Stands for the lack of a record: a tombstone that is older than everything. */
    static final long NONE = TOMBSTONE;

    private RecordOrder() {}

    /**
     * Returns the order for a record.
     *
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

    public static boolean isTombstone(long order) {
        return (order & TOMBSTONE) != 0;
    }

    /** Returns 1 for a tombstone and 0 otherwise. */
    public static int tombstones(long order) {
        return (int) (order & TOMBSTONE);
    }

    /**
     * Compares two records of one key, with locations packed by {@link Location#pack}. Returns a positive number if the
     * first wins, a negative one if the second wins, and 0 if they are the same record.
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
