package io.stave.engine.io;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A pool of released off-heap memory, which new keydir tables reuse.
 *
 * <p>First-touch page faults take microseconds on some virtual machines, and unmapping causes a TLB shootdown. Keydir
 * tables grow one after another, each by a quarter, so the next table needs the previous one's memory plus a few pages.
 * That is why regions reserve spare address space.
 *
 * <p>Thread-safe.
 */
final class MemoryPool {

    /** A store may always pool 1/N of the memory that it has in use. */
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

    MemoryPool() {
        this(PROCESS_BYTES);
    }

    MemoryPool(AtomicLong sharedBytes) {
        this.sharedBytes = sharedBytes;
    }

    /**
     * Removes and returns the region with the most touched memory, up to {@code bytes}, that has enough address space.
     * Returns null if there is none.
     */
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

    /** Hands out a prepared region. */
    synchronized Mapping lend(MemoryRegion region, int bytes) {
        usedBytes += region.touched();
        return new Allocation(region, bytes);
    }

    private synchronized void giveBack(MemoryRegion region) {
        usedBytes -= region.touched();
        if (closed) {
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

    /** Frees the pool, and stops pooling memory released later. */
    synchronized void close() {
        closed = true;
        spare.forEach(this::free);
        spare.clear();
    }

    private final class Allocation implements Mapping {
        private final MemoryRegion region;
        private final int length;
        private volatile @Nullable ByteBuffer buffer;

        Allocation(MemoryRegion region, int length) {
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

        @Override
        public synchronized void release() {
            if (buffer != null) {
                buffer = null;
                MemoryPool.this.giveBack(region);
            }
        }
    }
}
