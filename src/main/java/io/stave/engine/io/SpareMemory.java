package io.stave.engine.io;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Keeps private memory that was released, for the next allocations.
 *
 * <p>The first touch of a page is a fault, which takes microseconds on some virtual machines, and unmapping flushes the
 * address caches of all processors. The tables of a keydir grow one after the other, each by a quarter, so the next one
 * needs the memory of the last one and a few pages more. That is why regions reserve more addresses than they need at
 * first.
 *
 * <p>Thread-safe.
 */
final class SpareMemory {

    /** A store may always keep this fraction of the memory that it uses. */
    private static final int SHARE = 32;

    /** A store may keep this many bytes even if it uses little, while the process is within its budget. */
    private static final long ALLOWANCE = 8 << 20;

    /** Bounds the allowances of all stores together, so that many idle stores do not keep 8 MiB each. */
    static final long PROCESS_BUDGET = 32 << 20;

    private static final AtomicLong PROCESS_BYTES = new AtomicLong();

    /** The spare bytes of all instances that share the budget. */
    private final AtomicLong sharedBytes;

    // Guarded by this. Oldest first.
    private final ArrayDeque<MemoryRegion> spare = new ArrayDeque<>();
    private long spareBytes;
    private long usedBytes;
    private boolean closed;

    SpareMemory() {
        this(PROCESS_BYTES);
    }

    SpareMemory(AtomicLong sharedBytes) {
        this.sharedBytes = sharedBytes;
    }

    /** Returns the largest region that needs no more than this much memory and has addresses for it, or null. */
    synchronized @Nullable MemoryRegion take(int bytes) {
        MemoryRegion best = null;
        for (MemoryRegion region : spare) {
            boolean fits = region.length() >= bytes && region.touched() - bytes < MemoryRegion.PAGE;
            if (fits && (best == null || region.touched() > best.touched())) {
                best = region;
            }
        }
        if (best != null) {
            spare.remove(best);
            addSpare(-best.touched());
        }
        return best;
    }

    /** Lends a region that was prepared. */
    synchronized Mapping lend(MemoryRegion region, int bytes) {
        usedBytes += region.touched();
        return new Piece(region, bytes);
    }

    private synchronized void giveBack(MemoryRegion region, boolean again) {
        usedBytes -= region.touched();
        if (!again || closed) {
            region.mapping().release();
            return;
        }
        spare.add(region);
        addSpare(region.touched());
        while (spareBytes > usedBytes / SHARE && (spareBytes > ALLOWANCE || sharedBytes.get() > PROCESS_BUDGET)) {
            free(spare.remove());
        }
    }

    private void addSpare(long bytes) {
        spareBytes += bytes;
        sharedBytes.addAndGet(bytes);
    }

    private void free(MemoryRegion region) {
        addSpare(-region.touched());
        region.mapping().release();
    }

    /** Frees what is spare, and from now on what is released. */
    synchronized void close() {
        closed = true;
        spare.forEach(this::free);
        spare.clear();
    }

    /** An allocation. */
    private final class Piece implements Mapping {
        private final MemoryRegion region;
        private final int length;
        private volatile @Nullable ByteBuffer buffer;
        private boolean lent;

        Piece(MemoryRegion region, int length) {
            this.region = region;
            this.length = length;
            this.buffer = region.mapping().buffer().slice(0, length).order(ByteOrder.LITTLE_ENDIAN);
        }

        @Override
        public ByteBuffer buffer() {
            ByteBuffer present = buffer;
            if (present == null) {
                throw new IllegalStateException("the memory was released");
            }
            return present;
        }

        @Override
        public int length() {
            return length;
        }

        /** What was ever lent is not used again: who knows how long the borrower keeps it. */
        @Override
        public synchronized ByteBuffer lend(int offset, int count) {
            Objects.checkFromIndexSize(offset, count, buffer().capacity());
            lent = true;
            return region.mapping().lend(offset, count);
        }

        @Override
        public void giveBack() {
            region.mapping().giveBack();
        }

        @Override
        public synchronized void release() {
            if (buffer != null) {
                buffer = null;
                SpareMemory.this.giveBack(region, !lent);
            }
        }
    }
}
