package io.stave.engine.keydir;

import java.util.function.Consumer;

/**
 * The default keydir: 24 bytes a slot, off the heap, without keys.
 *
 * <p>The first bits of a fingerprint choose one of 256 stripes, the following ones the place in the stripe's
 * {@link Table}. An empty keydir takes some ten kilobytes; from about 200,000 keys on it takes 28 to 35 bytes a key.
 *
 * <h2>Concurrency</h2>
 *
 * <pre>
 *   reader                                   writer, holding the stripe's monitor
 *   s = stamp (acquire); odd: again          find the place; count the slots to move     (only reads)
 *   t = table                                stamp = odd, fence
 *   search t, copy the location              move up to 64 slots, or write one
 *   fence; stamp != s: again                 stamp = even (release)
 * </pre>
 *
 * Each stripe has a stamp, as in a sequence lock: readers write nothing that is shared. If a writer has changed a slot
 * of the stripe meanwhile, the reader discards what it has read and tries again. So it never uses a torn slot, and
 * never misses a key that was being moved.
 *
 * <p><b>One stamp for a whole stripe is enough.</b> A put keeps it odd for tens of nanoseconds. A reader is disturbed
 * only if it is in the same stripe at that time, 1 in 256. Finer stamps would not help where it happens most, on one
 * hot key.
 *
 * <p><b>A change is short.</b> At 7/8 full an insert moves 32 slots on average. Long runs of slots are rare, by a
 * factor e for every 117 slots, so the longest of 10 million keys has about a thousand. However long it is, it is moved
 * in pieces of at most 64 slots, beginning at the free end, and between two pieces the table is complete, with one slot
 * twice. So readers never wait for a long change (I11).
 *
 * <p><b>Readers get through.</b> A reader that was disturbed registers itself, and writers of the stripe then pause
 * before each change until it is done, for some microseconds at most. So a busy writer cannot starve it, and a slow
 * reader cannot stop a writer. If a writer loses its processor in the few nanoseconds of an odd stamp, readers of that
 * stripe yield until it is back.
 *
 * <p><b>Growth.</b> The table is copied in order, while readers use the old one. The new one is published by one store,
 * without a new stamp: both tables are equal until the next change, and that changes the stamp. A reader that is still
 * in the old table then tries again. The old table goes to {@link TableMemory#retire}. Writers of the stripe wait for
 * the copy, a 256th of the keydir. A table shrinks in the same way when less than a third of it is in use.
 *
 * @since 0.1
 */
public final class CompactKeydir implements Keydir {

    private final Stripe[] stripes;

    /**
     * Creates an empty keydir, which takes no memory yet.
     *
     * @param memory for the tables; must outlive the keydir
     */
    public CompactKeydir(TableMemory memory) {
        this(create(memory, false));
    }

    /** A keydir of stripes that were filled elsewhere. */
    CompactKeydir(Stripe[] stripes) {
        this.stripes = stripes;
    }

    /** The stripes of an empty keydir. */
    static Stripe[] create(TableMemory memory, boolean filling) {
        Stripe[] stripes = new Stripe[stripes()];
        for (int i = 0; i < stripes.length; i++) {
            stripes[i] = new Stripe(memory, filling);
        }
        return stripes;
    }

    /** Returns the index of the stripe of a fingerprint. */
    static int stripeOf(long high) {
        return (int) (high >>> Long.SIZE - Table.STRIPE_BITS);
    }

    /** Zero marks an empty slot. So the one fingerprint in 2^64 that begins with it is replaced by the next one. */
    static long nonZero(long high) {
        return high == 0 ? 1 : high;
    }

    /** How many stripes there are, each with a table of its own. */
    public static int stripes() {
        return 1 << Table.STRIPE_BITS;
    }

    @Override
    public boolean find(long high, int low, Key key, Location out) {
        return find(high, low, out);
    }

    /**
     * Looks up a location as {@link #find(long, int, Key, Location)} does, by the fingerprint alone.
     *
     * @param high the first 64 bits of the fingerprint
     * @param low the last 32 bits of the fingerprint
     * @param out filled if found, else left alone
     * @return whether there is a location
     */
    public boolean find(long high, int low, Location out) {
        return stripes[stripeOf(high)].find(nonZero(high), low, out);
    }

    @Override
    public long prefetch(long high) {
        return stripes[stripeOf(high)].prefetch(nonZero(high));
    }

    @Override
    public boolean put(long high, int low, Key key, int segment, int offset, int length, int flags, Location previous) {
        return put(high, low, segment, offset, length, flags, previous);
    }

    /**
     * Sets a location as {@link #put(long, int, Key, int, int, int, int, Location)} does, by the fingerprint alone.
     *
     * @param high the first 64 bits of the fingerprint
     * @param low the last 32 bits of the fingerprint
     * @param segment the low 32 bits of the segment's id
     * @param offset of the record, in bytes
     * @param length of the record, in bytes
     * @param flags seven bits
     * @param previous filled with the location that was replaced, else left alone
     * @return whether a location was replaced
     */
    public boolean put(long high, int low, int segment, int offset, int length, int flags, Location previous) {
        long packed = Location.pack(offset, length, flags);
        return stripes[stripeOf(high)].put(nonZero(high), low, segment, packed, previous);
    }

    @Override
    public boolean remove(long high, int low, Key key, Location previous) {
        return remove(high, low, previous);
    }

    /**
     * Removes a location as {@link #remove(long, int, Key, Location)} does, by the fingerprint alone.
     *
     * @param high the first 64 bits of the fingerprint
     * @param low the last 32 bits of the fingerprint
     * @param previous filled with the location that was removed, else left alone
     * @return whether a location was removed
     */
    public boolean remove(long high, int low, Location previous) {
        return stripes[stripeOf(high)].remove(nonZero(high), low, previous);
    }

    @Override
    public boolean removeIf(long high, int low, Key key, int segment, int offset, Location previous) {
        return stripes[stripeOf(high)].removeIf(nonZero(high), low, segment, offset, previous);
    }

    @Override
    public boolean replace(long high, int low, Key key, int segment, int offset, int newSegment, int newOffset) {
        return stripes[stripeOf(high)].replace(nonZero(high), low, segment, offset, newSegment, newOffset);
    }

    @Override
    public void forEach(int flags, Consumer<Location> visitor) {
        Location each = new Location();
        for (Stripe stripe : stripes) {
            stripe.forEach(flags, each, visitor);
        }
    }

    @Override
    public long count() {
        long count = 0;
        for (Stripe stripe : stripes) {
            count += stripe.count();
        }
        return count;
    }

    @Override
    public long bytes() {
        long bytes = 0;
        for (Stripe stripe : stripes) {
            bytes += stripe.bytes();
        }
        return bytes;
    }

    @Override
    public double load() {
        long slots = 0;
        for (Stripe stripe : stripes) {
            slots += stripe.slots();
        }
        return slots == 0 ? 0 : (double) count() / slots;
    }

    @Override
    public void close() {
        for (Stripe stripe : stripes) {
            stripe.close();
        }
    }
}
