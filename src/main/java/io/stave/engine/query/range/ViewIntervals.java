package io.stave.engine.query.range;

import io.stave.engine.io.Mapping;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.locks.StampedLock;
import java.util.function.Supplier;

/**
 * The intervals of a {@link SortedView}, off-heap. Each extends from its anchor key to the next; the first anchor is
 * empty.
 *
 * <pre>
 *   Chunk    --> Interval*, free space, offset u32 of each interval from last to first
 *   Interval --> anchor length u8, anchor, gap u8 to each run number, 0
 * </pre>
 *
 * <p>One thread fills the table before it is shared. Readers bracket each access with {@link #tryRetain} and
 * {@link #release}, and never wait (I11).
 */
final class ViewIntervals {

    static final int MAX_ANCHOR = 255;

    /** A larger byte advances by this much without naming a run. */
    private static final int MAX_GAP = 254;

    private final StampedLock lock = new StampedLock();
    private final List<Mapping> chunks = new ArrayList<>();
    private int[] firstIntervals = {};
    private int count;

    /** The unused part of the last chunk. */
    private ByteBuffer free = ByteBuffer.allocate(0);

    /** An upper bound on the bytes that an interval takes. */
    static int size(byte[] anchor, BitSet runs) {
        return Integer.BYTES + 1 + anchor.length + runs.cardinality() + runs.length() / MAX_GAP + 1;
    }

    void append(byte[] anchor, BitSet runs, Supplier<Mapping> newChunk) {
        if (free.remaining() < size(anchor, runs)) {
            firstIntervals = Arrays.copyOf(firstIntervals, chunks.size() + 1);
            firstIntervals[chunks.size()] = count;
            Mapping chunk = newChunk.get();
            chunks.add(chunk);
            free = chunk.buffer().duplicate().order(chunk.buffer().order());
        }
        int slot = free.limit() - Integer.BYTES;
        free.putInt(slot, free.position()).limit(slot).put((byte) anchor.length).put(anchor);
        for (int previous = -1, run = runs.nextSetBit(0); run >= 0; previous = run, run = runs.nextSetBit(run + 1)) {
            int gap = run - previous;
            for (; gap > MAX_GAP; gap -= MAX_GAP) {
                free.put((byte) (MAX_GAP + 1));
            }
            free.put((byte) gap);
        }
        free.put((byte) 0);
        count = Math.incrementExact(count);
    }

    int count() {
        return count;
    }

    /** Returns the interval that contains {@code key}. Overwrites {@code scratch} with anchors. */
    int find(byte[] key, byte[] scratch) {
        int low = 0;
        int high = count - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (Arrays.compareUnsigned(scratch, 0, anchor(middle, scratch), key, 0, key.length) <= 0) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }

    /** Copies an interval's anchor, and returns its length. */
    int anchor(int interval, byte[] into) {
        int chunk = chunkOf(interval);
        ByteBuffer bytes = chunks.get(chunk).buffer();
        int at = offset(bytes, interval - firstIntervals[chunk]);
        int length = Byte.toUnsignedInt(bytes.get(at));
        bytes.get(at + 1, into, 0, length);
        return length;
    }

    /** Adds the runs that have a key in an interval. */
    void runs(int interval, BitSet into) {
        int chunk = chunkOf(interval);
        ByteBuffer bytes = chunks.get(chunk).buffer();
        int at = offset(bytes, interval - firstIntervals[chunk]);
        int run = -1;
        for (at += 1 + Byte.toUnsignedInt(bytes.get(at)); bytes.get(at) != 0; at++) {
            int gap = Byte.toUnsignedInt(bytes.get(at));
            run += Math.min(gap, MAX_GAP);
            if (gap <= MAX_GAP) {
                into.set(run);
            }
        }
    }

    private int chunkOf(int interval) {
        int found = Arrays.binarySearch(firstIntervals, interval);
        return found >= 0 ? found : -found - 2;
    }

    private static int offset(ByteBuffer chunk, int slot) {
        return chunk.getInt(chunk.capacity() - Integer.BYTES * (slot + 1));
    }

    /** Returns false if the table has been freed. */
    boolean tryRetain() {
        return lock.tryReadLock() != 0;
    }

    void release() {
        boolean unused = lock.tryUnlockRead();
    }

    /** Waits for accesses in progress and frees the memory. The lock is never released. One thread at a time. */
    void free() {
        if (!lock.isWriteLocked()) {
            long unused = lock.writeLock();
            for (int i = 0; i < chunks.size(); i++) { // allocates nothing, since the heap may be full
                chunks.get(i).release();
            }
        }
    }
}
