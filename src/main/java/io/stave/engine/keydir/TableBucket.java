package io.stave.engine.keydir;

import io.stave.engine.lock.Platform;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The entries of a {@link FingerprintTable} whose fingerprints share their first {@link #depth} bits.
 *
 * <pre>
 *    0                   8         12                  20                  28
 *   +-------------------+---------+-------------------+-------------------+
 *   | fingerprint, high |   low   |        tag        |       value       |
 *   +-------------------+---------+-------------------+-------------------+
 * </pre>
 *
 * Like a {@link SlotTable}, it uses ordered linear probing, and a slot whose first word is zero is empty. Its searches
 * gallop, so a long run costs them little, and it can be fuller. A seqlock protects readers from the one writer.
 */
final class TableBucket {

    private static final int LOW = 8;
    private static final int TAG = 12;
    private static final int VALUE = 20;
    private static final int SLOT = 28;

    private static final int MIN_ROOM = 8;
    private static final int MAX_TAIL = 48;

    /** A reader yields after this many retries, in case the writer was descheduled in the middle of a change. */
    private static final int READS_BEFORE_YIELD = 64;

    private static final VarHandle LONG = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final VarHandle INT = MethodHandles.byteBufferViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

    final int depth;

    /** The number of home slots. The remaining slots take the entries that are pushed past the last one. */
    private final int homes;

    /** The number of entries at which it is full. */
    private final int capacity;

    private final int slots;
    private final ByteBuffer buffer;
    final boolean onHeap;
    private int count;

    /** Odd during a change. */
    private final AtomicInteger stamp = new AtomicInteger();

    private TableBucket(int depth, int capacity, int homes, ByteBuffer buffer, boolean onHeap) {
        this.capacity = capacity;
        this.depth = depth;
        this.homes = homes;
        this.slots = buffer.capacity() / SLOT;
        this.buffer = buffer;
        this.onHeap = onHeap;
    }

    static TableBucket empty() {
        return new TableBucket(0, MIN_ROOM, MIN_ROOM, ByteBuffer.allocate(2 * MIN_ROOM * SLOT), true);
    }

    /** See {@link FingerprintTable#find}. */
    boolean find(long high, int low, long minTag, FingerprintTable.Found out) {
        for (int tries = 1; ; tries++) {
            int before = stamp.get();
            int slot = search(high, low, minTag);
            boolean found = has(slot, high, low);
            if (found) {
                out.tag = word(slot, TAG);
                out.value = word(slot, VALUE);
            }
            VarHandle.acquireFence(); // orders the reads above before the check
            if ((before & 1) == 0 && stamp.get() == before) {
                return found;
            }
            if (tries % READS_BEFORE_YIELD == 0) {
                Platform.yieldProcessor();
            }
        }
    }

    /**
     * Returns the first slot from the fingerprint's home on that is empty or not before this entry. All entries that
     * are before it come first, without a gap. Stays in bounds while a writer changes the slots.
     */
    private int search(long high, int low, long tag) {
        int from = home(high);
        int to = from;
        for (int step = 1; to < slots && isBefore(to, high, low, tag); step *= 2) {
            from = to + 1;
            to = Math.min(slots, to + step);
        }
        while (from < to) {
            int middle = (from + to) >>> 1;
            if (isBefore(middle, high, low, tag)) {
                from = middle + 1;
            } else {
                to = middle;
            }
        }
        return from;
    }

    private boolean isBefore(int slot, long high, int low, long tag) {
        long there = high(slot);
        if (there != high) {
            return there != 0 && Long.compareUnsigned(there, high) < 0;
        }
        return low(slot) == low ? word(slot, TAG) < tag : low(slot) < low;
    }

    private boolean has(int slot, long high, int low) {
        return slot < slots && high(slot) == high && low(slot) == low;
    }

    /** Returns false, and changes nothing, if the bucket is full. */
    boolean put(long high, int low, long tag, long value) {
        int slot = search(high, low, tag);
        if (!has(slot, high, low) || word(slot, TAG) != tag) {
            return insert(slot, high, low, tag, value);
        }
        flipStamp();
        set(slot, high, low, tag, value);
        flipStamp();
        return true;
    }

    /** Like {@link #put}, but changes nothing if the fingerprint has an entry from {@code minTag} on. */
    boolean putIfAbsent(long high, int low, long minTag, long tag, long value) {
        int slot = search(high, low, minTag);
        return has(slot, high, low) || insert(slot, high, low, tag, value);
    }

    private boolean insert(int slot, long high, int low, long tag, long value) {
        int gap = slot;
        while (gap < slots && high(gap) != 0) {
            gap++;
        }
        if (gap == slots || count >= capacity) {
            return false;
        }
        count++;
        flipStamp();
        move(slot, gap, slot + 1);
        set(slot, high, low, tag, value);
        flipStamp();
        return true;
    }

    boolean remove(long high, int low, long tag) {
        int slot = search(high, low, tag);
        if (!has(slot, high, low) || word(slot, TAG) != tag) {
            return false;
        }
        int end = slot + 1;
        while (end < slots && high(end) != 0 && home(high(end)) < end) {
            end++;
        }
        flipStamp();
        move(slot + 1, end, slot);
        set(end - 1, 0, 0, 0, 0);
        flipStamp();
        count--;
        return true;
    }

    private void flipStamp() {
        stamp.lazySet(stamp.get() + 1);
        VarHandle.storeStoreFence(); // the stamp must be odd before any slot changes
    }

    /** Whether a copy would take much less memory. */
    boolean isSparse() {
        return count < homes / 3 && buffer.capacity() > 2 * TableSizing.PAGE;
    }

    /** Returns the occupied slots that the filter keeps. */
    BitSet select(FingerprintTable.Filter filter) {
        BitSet kept = new BitSet(slots);
        for (int slot = 0; slot < slots; slot++) {
            if (high(slot) != 0 && filter.keeps(word(slot, TAG), word(slot, VALUE))) {
                kept.set(slot);
            }
        }
        return kept;
    }

    /** Returns the first slot whose fingerprint has a 1 after the shared bits. */
    int upperHalf() {
        int slot = 0;
        while (slot < slots && high(slot) << depth >= 0) {
            slot++;
        }
        return slot;
    }

    /**
     * Returns a bucket with the entries of these slots, and room for more.
     *
     * @param quick whether to double and keep a quarter free, instead of growing by an eighth and filling up
     * @param heapBytes the size up to which it is on the heap
     */
    TableBucket copy(BitSet kept, int newDepth, boolean quick, int heapBytes, TableMemory memory) {
        int entries = kept.cardinality();
        int room = entries + Math.max(quick ? entries : entries / 8, MIN_ROOM + Math.min(entries, 128));
        int tail = Math.min(MAX_TAIL, room);
        int newHomes = room + room / (quick ? 3 : 15);
        TableBucket copy = allocate(newDepth, room, newHomes, tail, heapBytes, memory);
        int reach = copyTo(copy, kept);
        if (reach + tail / 2 > copy.slots) {
            copy.retire(memory);
            copy = allocate(newDepth, room, copy.homes, reach + tail - copy.homes, heapBytes, memory);
            copyTo(copy, kept);
        }
        return copy;
    }

    private static TableBucket allocate(
            int depth, int capacity, int homes, int tail, int heapBytes, TableMemory memory) {
        int bytes = Math.multiplyExact(homes + tail, SLOT);
        if (bytes <= heapBytes) {
            return new TableBucket(depth, capacity, homes, ByteBuffer.allocate(bytes), true);
        }
        int pages = (bytes + TableSizing.PAGE - 1) / TableSizing.PAGE;
        return new TableBucket(depth, capacity, homes, memory.allocate(pages * TableSizing.PAGE), false);
    }

    /** Copies the entries that fit. Returns the number of slots that all of them need. */
    private int copyTo(TableBucket target, BitSet kept) {
        int next = 0;
        for (int slot = kept.nextSetBit(0); slot >= 0; slot = kept.nextSetBit(slot + 1)) {
            int to = Math.max(next, target.home(high(slot)));
            if (to < target.slots) {
                target.set(to, high(slot), low(slot), word(slot, TAG), word(slot, VALUE));
                target.count++;
            }
            next = to + 1;
        }
        return next;
    }

    int count() {
        return count;
    }

    int bytes() {
        return buffer.capacity();
    }

    void retire(TableMemory memory) {
        if (!onHeap) {
            memory.retire(buffer);
        }
    }

    /** Monotonic in the fingerprint. */
    private int home(long high) {
        return (int) ((((high << depth) >>> Integer.SIZE) * homes) >>> Integer.SIZE);
    }

    private long high(int slot) {
        return word(slot, 0);
    }

    private int low(int slot) {
        return (int) INT.get(buffer, slot * SLOT + LOW);
    }

    private long word(int slot, int field) {
        return (long) LONG.get(buffer, slot * SLOT + field);
    }

    private void set(int slot, long high, int low, long tag, long value) {
        int at = slot * SLOT;
        LONG.set(buffer, at, high);
        INT.set(buffer, at + LOW, low);
        LONG.set(buffer, at + TAG, tag);
        LONG.set(buffer, at + VALUE, value);
    }

    private void move(int from, int until, int to) {
        if (from < until) {
            buffer.put(to * SLOT, buffer, from * SLOT, (until - from) * SLOT);
        }
    }
}
