package io.stave.engine.keydir;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The default keydir: an off-heap hash index with 24-byte slots that stores fingerprints instead of keys.
 *
 * <p>The top bits of a fingerprint select one of 256 stripes, and the next bits a slot in that stripe's
 * {@link SlotTable}. An empty keydir takes tens of kilobytes. Above roughly 200,000 keys it takes 28 to 35 bytes per
 * key.
 *
 * <h2>Concurrency</h2>
 *
 * <pre>
 *   reader                                   writer, holding the stripe's lock
 *   s = stamp (acquire); retry if odd        find the slot and the range to shift     (reads only)
 *   t = table                                stamp = odd, fence
 *   search t, copy the location              shift up to 64 slots, or write one
 *   fence; retry if stamp != s               stamp = even (release)
 * </pre>
 *
 * Each stripe is protected by a seqlock, so uncontended reads write no shared memory. A reader that overlaps a write to
 * its stripe discards its result and retries. It therefore never uses a torn slot or misses a key that was being
 * shifted.
 *
 * <p><b>One stamp per stripe is enough.</b> A put keeps the stamp odd for tens of nanoseconds, and a concurrent reader
 * has a 1 in 256 chance of being in that stripe. Finer stamps would not help in the worst case, a single hot key.
 *
 * <p><b>Write sections are short.</b> At a load factor of 7/8, an insert shifts 32 slots on average. The frequency of
 * longer runs falls by a factor of e every 117 slots, so the longest run among 10 million keys is about 1,000 slots.
 * Runs are shifted at most 64 slots at a time, starting from the free end. Between steps the table is consistent, with
 * one slot duplicated, so readers never wait for a long shift (I11).
 *
 * <p><b>Readers are not starved.</b> A reader that has to retry registers itself, and writers to that stripe then spin
 * before each change until it finishes, for a few microseconds at most. A busy writer cannot starve a reader, and a
 * slow reader cannot block a writer. If a writer is descheduled while the stamp is odd, readers of that stripe yield
 * until it resumes.
 *
 * <p><b>Resizing.</b> The table is copied in order while readers keep using the old one. The new table is published
 * with a single store and no stamp change: both tables are equal until the next write, whose stamp change makes any
 * reader still in the old table retry. The old table goes to {@link TableMemory#retire}. Writers to the stripe wait for
 * the copy, which covers 1/256 of the keydir. A table shrinks the same way when it is less than a third full.
 */
public final class CompactKeydir implements KeyDirectory {

    private final Stripe[] stripes;

    /** Creates an empty keydir, which allocates tables on demand. The allocator must outlive the keydir. */
    public CompactKeydir(TableMemory memory) {
        stripes = new Stripe[stripes()];
        for (int i = 0; i < stripes.length; i++) {
            stripes[i] = new Stripe(memory);
        }
    }

    Stripe stripe(int index) {
        return stripes[index];
    }

    /** Returns the index of the stripe of a fingerprint. */
    public static int stripeOf(long high) {
        return (int) (high >>> (Long.SIZE - SlotTable.STRIPE_BITS));
    }

    /** Maps 0 to 1, because a zero high word marks an empty slot. This affects one fingerprint in 2^64. */
    static long nonZero(long high) {
        return high == 0 ? 1 : high;
    }

    /** The number of stripes. */
    public static int stripes() {
        return 1 << SlotTable.STRIPE_BITS;
    }

    @Override
    public boolean find(long high, int low, Key key, Location out) {
        return find(high, low, out);
    }

    /** Like {@link #find(long, int, Key, Location)}, but without the key. */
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

    /** Like {@link #put(long, int, Key, int, int, int, int, Location)}, but without the key. */
    public boolean put(long high, int low, int segment, int offset, int length, int flags, Location previous) {
        long packed = Location.pack(offset, length, flags);
        return stripes[stripeOf(high)].put(nonZero(high), low, segment, packed, previous);
    }

    @Override
    public boolean remove(long high, int low, Key key, Location previous) {
        return remove(high, low, previous);
    }

    /** Like {@link #remove(long, int, Key, Location)}, but without the key. */
    public boolean remove(long high, int low, Location previous) {
        return stripes[stripeOf(high)].remove(nonZero(high), low, previous);
    }

    @Override
    public boolean removeIf(long high, int low, Key key, int segment, int offset, Location previous) {
        return stripes[stripeOf(high)].removeIf(nonZero(high), low, segment, offset, previous);
    }

    @Override
    public boolean replace(
            long high, int low, Key key, int segment, int offset, int newSegment, int newOffset, int newLength) {
        return stripes[stripeOf(high)].replace(nonZero(high), low, segment, offset, newSegment, newOffset, newLength);
    }

    @Override
    public void forEach(int flags, Consumer<Location> visitor) {
        Location each = new Location();
        for (Stripe stripe : stripes) {
            stripe.forEach(flags, each, visitor);
        }
    }

    /** Receives a fingerprint and its location, which is valid only during the call. */
    public interface EntryVisitor {
        void visit(long high, int low, Location location);
    }

    /**
     * Visits all entries, in a scattered order. In the order of their slots, they would pile up in one run if they were
     * inserted into a smaller table.
     */
    public void forEachEntry(EntryVisitor visitor) {
        Location each = new Location();
        for (Stripe stripe : stripes) {
            stripe.forEachEntry(each, visitor);
        }
    }

    /** The current size of a stripe's table. */
    public long tableBytes(int stripe) {
        return stripes[stripe].bytes();
    }

    /** Copies a stripe's slots, while its writers wait. Returns null if the table has outgrown {@code target}. */
    public @Nullable TableShape copyTable(int stripe, ByteBuffer target) {
        return stripes[stripe].copyTo(target);
    }

    @Override
    public long count() {
        long count = 0;
        for (Stripe stripe : stripes) {
            count += stripe.keys();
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
        return slots == 0 ? 0 : Math.min(1, (double) count() / slots);
    }

    @Override
    public void close() {
        for (Stripe stripe : stripes) {
            stripe.close();
        }
    }
}
