package io.stave.engine.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.Mutex;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A pool of released off-heap memory, which new keydir tables reuse.
 *
 * <p>First-touch page faults take microseconds on some virtual machines, and unmapping causes a TLB shootdown. Keydir
 * tables grow one after another, each by a quarter, so the next table needs the previous one's memory plus a few pages.
 * That is why regions reserve spare address space.
 *
 * <p>A slab is <i>spare</i> while none of its regions is in use. Only spare slabs can be freed, but the unused regions
 * of other slabs count against a store's allowance too.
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

    private final AtomicLong usedBytes = new AtomicLong();
    private final Mutex lock = new Mutex();

    // Oldest first.
    @GuardedBy("lock")
    private final List<MemoryRegion> unused = new ArrayList<>();

    @GuardedBy("lock")
    private final ArrayDeque<MemorySlab> spare = new ArrayDeque<>();

    @GuardedBy("lock")
    private long unusedBytes;

    @GuardedBy("lock")
    private long spareBytes;

    @GuardedBy("lock")
    private boolean closed;

    MemoryPool() {
        this(PROCESS_BYTES);
    }

    MemoryPool(AtomicLong sharedBytes) {
        this.sharedBytes = sharedBytes;
    }

    /** Allocates from the unused region with the most touched memory that suits. Returns null if there is none. */
    @Nullable
    Mapping tryAllocate(int bytes) {
        MemoryRegion region = take(bytes);
        return region == null ? null : allocate(region, bytes);
    }

    private @Nullable MemoryRegion take(int bytes) {
        lock.lock();
        try {
            MemoryRegion best = null;
            for (MemoryRegion region : unused) {
                if (region.suits(bytes) && (best == null || region.touched() > best.touched())) {
                    best = region;
                }
            }
            if (best != null) {
                remove(best);
                if (best.slab().regionsInUse++ == 0) {
                    spare.remove(best.slab());
                    addSpare(-best.slab().touched());
                }
            }
            return best;
        } finally {
            lock.unlock();
        }
    }

    /** Allocates from a new slab, and pools its other regions. */
    Mapping allocate(MemorySlab slab, int bytes) {
        List<MemoryRegion> regions = slab.regions();
        slab.regionsInUse = 1;
        Mapping first = allocate(regions.get(0), bytes);
        lock.lock();
        try {
            unused.addAll(regions.subList(1, regions.size()));
        } finally {
            lock.unlock();
        }
        return first;
    }

    /**
     * Touches the pages outside the lock, so that the slowest step runs in parallel.
     *
     * @throws InternalError if the file system cannot back them
     */
    private Mapping allocate(MemoryRegion region, int bytes) {
        try {
            region.prepare(bytes);
        } catch (InternalError e) {
            giveBack(region, false);
            throw e;
        }
        usedBytes.addAndGet(region.touched());
        return new Allocation(region, bytes);
    }

    private void giveBack(MemoryRegion region, boolean reusable) {
        MemorySlab slab = region.slab();
        lock.lock();
        try {
            if (reusable) {
                unused.add(region);
                unusedBytes += region.touched();
            }
            slab.regionsInUse--;
            if (slab.regionsInUse == 0 && reusable) {
                spare.add(slab);
                addSpare(slab.touched());
            } else if (slab.regionsInUse == 0) {
                unmap(slab);
            }
            trim();
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void trim() {
        while (!spare.isEmpty() && (closed || isOverLimit())) {
            MemorySlab oldest = spare.remove();
            addSpare(-oldest.touched());
            unmap(oldest);
        }
    }

    @GuardedBy("lock")
    private boolean isOverLimit() {
        return spareBytes > usedBytes.get() / SHARE && (unusedBytes > ALLOWANCE || sharedBytes.get() > PROCESS_BUDGET);
    }

    @GuardedBy("lock")
    private void addSpare(long bytes) {
        spareBytes += bytes;
        sharedBytes.addAndGet(bytes);
    }

    @GuardedBy("lock")
    private void unmap(MemorySlab slab) {
        for (MemoryRegion region : slab.regions()) {
            remove(region);
        }
        slab.unmap();
    }

    @GuardedBy("lock")
    private void remove(MemoryRegion region) {
        if (unused.remove(region)) {
            unusedBytes -= region.touched();
        }
    }

    /** Frees the pool, and stops pooling memory released later. */
    void close() {
        lock.lock();
        try {
            closed = true;
            trim();
        } finally {
            lock.unlock();
        }
    }

    private final class Allocation implements Mapping {
        private final MemoryRegion region;
        private final int length;
        private final AtomicReference<@Nullable ByteBuffer> buffer;

        Allocation(MemoryRegion region, int length) {
            this.region = region;
            this.length = length;
            this.buffer = new AtomicReference<>(region.prefix(length));
        }

        @Override
        public ByteBuffer buffer() {
            ByteBuffer present = buffer.get();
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
        public void release() {
            if (buffer.getAndSet(null) != null) {
                usedBytes.addAndGet(-region.touched());
                giveBack(region, true);
            }
        }
    }
}
