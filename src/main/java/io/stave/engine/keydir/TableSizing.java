package io.stave.engine.keydir;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The sizing and allocation policy for keydir tables.
 *
 * <p>A table of at least one page occupies whole pages off the heap. Smaller tables are on the heap, less than 1 MiB
 * for all stripes, so a store with few keys needs no mappings.
 *
 * <p>A table grows when it is 7/8 full: by doubling while it is small, then a page at a time, and by a quarter from
 * eight pages on. A key therefore takes at least 24 / (7/8) = 27.4 bytes, and 27.4 * 5/4 = 34.3 just after a resize.
 */
final class TableSizing {

    /** The slot size in bytes. See {@link SlotTable} for the layout. */
    static final int SLOT = Long.BYTES + Integer.BYTES + Integer.BYTES + Long.BYTES;

    /** The usual page size, which is also the smallest table worth mapping. */
    static final int PAGE = 4096;

    /** A table is a single buffer, so it is limited to 2 GiB. */
    static final int MAX_SLOTS = slotsOf(Integer.MAX_VALUE / PAGE);

    private static final int MIN_SLOTS = 8;
    private static final int MAX_HEAP_SLOTS = 128;
    private static final int PAGES_BEFORE_QUARTERS = 8;
    private static final int MAX_TAIL = 64;

    private TableSizing() {}

    /** Returns the smallest table size with at least {@code minSlots} slots. */
    static int slotsFor(long minSlots) {
        if (minSlots <= MAX_HEAP_SLOTS) {
            return (int) Math.max(MIN_SLOTS, Long.highestOneBit(2 * minSlots - 1));
        }
        long pages = (minSlots * SLOT + PAGE - 1) / PAGE;
        if (pages > Integer.MAX_VALUE / PAGE) {
            throw new IllegalStateException(
                    "a keydir stripe can hold no more than " + MAX_SLOTS + " slots, but needs " + minSlots);
        }
        return slotsOf((int) pages);
    }

    /** Returns the next larger table size. */
    static int next(int slots) {
        if (slots < MAX_HEAP_SLOTS) {
            return slotsFor(2L * slots);
        }
        int pages = (int) (((long) slots * SLOT + SLOT - 1)
                / PAGE); // exact, since a table wastes less than one slot of its pages
        int step = pages < PAGES_BEFORE_QUARTERS ? 1 : pages / 4;
        return slotsFor((long) (pages + step) * PAGE / SLOT);
    }

    /** Returns a table size at which {@code used} entries give a load factor of at most 3/4. */
    static int withHeadroom(int used) {
        return slotsFor(used + used / 3L + 1);
    }

    /** Returns the number of entries at which a table grows. */
    static int limit(int slots) {
        return slots - slots / 8;
    }

    /**
     * Returns the number of overflow slots. At a load factor of 7/8, a run overflows by q slots with a probability of
     * about e^(-q/4). So one in ten million tables exceeds 64 slots, and small tables exceed their shorter tails more
     * often. The tail is then extended.
     */
    static int tail(int slots) {
        return Math.min(MAX_TAIL, Math.max(2, slots / 64));
    }

    /** Returns a zeroed little-endian buffer. */
    static ByteBuffer allocate(int slots, int bytesPerSlot, TableMemory memory) {
        int bytes = slots * bytesPerSlot;
        if (bytes <= MAX_HEAP_SLOTS * SLOT) {
            return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
        }
        int pages = (int) (((long) bytes + PAGE - 1) / PAGE);
        return memory.allocate(pages * PAGE).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Retires a buffer from {@link #allocate}. */
    static void retire(ByteBuffer buffer, TableMemory memory) {
        if (buffer.capacity() >= PAGE) {
            memory.retire(buffer);
        }
    }

    private static int slotsOf(int pages) {
        return (int) ((long) pages * PAGE / SLOT);
    }
}
