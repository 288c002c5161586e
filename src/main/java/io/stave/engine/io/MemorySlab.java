package io.stave.engine.io;

import static io.stave.engine.io.MemoryRegion.PAGE;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * One private mapping, divided into equal {@link MemoryRegion}s.
 *
 * <p>Linux allows a process 65,530 mappings, and a keydir has 256 tables, so small allocations share a slab. Its memory
 * is freed only when all its regions are unused, so a large allocation has a slab to itself.
 */
final class MemorySlab {

    /** The largest allocation that shares a slab: the table of a keydir with about 570,000 keys. */
    static final int MAX_SHARED = 15 * PAGE;

    static final int SHARED_REGIONS = 16;

    /** Regions reserve this multiple of the requested address space, so that larger allocations can reuse them. */
    private static final long HEADROOM_FACTOR = 4;

    private final Mapping mapping;
    private final int requestedPages;
    private final List<MemoryRegion> regions = new ArrayList<>();

    /** Guarded by the lock of the {@link MemoryPool}. */
    int regionsInUse;

    /** The dimensions of a slab for allocations of {@code bytes}. */
    record Layout(int bytes, int regions, int regionLength) {

        /** The layout that takes the least address space. */
        static Layout minimal(int bytes) {
            return new Layout(bytes, 1, bytes);
        }

        static Layout of(int bytes, boolean headroom) {
            if (bytes > MAX_SHARED) {
                long length = headroom ? Math.min(HEADROOM_FACTOR * bytes, StoreDirectory.MAX_MAPPING) : bytes;
                return new Layout(bytes, 1, (int) length);
            }
            // An odd number of pages spreads the regions over all sets of the TLB.
            long pages = headroom ? HEADROOM_FACTOR * pages(bytes) + 1 : pages(bytes);
            return new Layout(bytes, SHARED_REGIONS, (int) Math.min(pages * PAGE, MAX_SHARED));
        }

        int length() {
            return regions * regionLength;
        }
    }

    /** Takes ownership of a mapping of the layout's length. */
    MemorySlab(Mapping mapping, Layout layout) {
        this.mapping = mapping;
        this.requestedPages = pages(layout.bytes);
        ByteBuffer memory = mapping.buffer();
        for (int i = 0; i < layout.regions; i++) {
            regions.add(new MemoryRegion(this, memory.slice(i * layout.regionLength, layout.regionLength)));
        }
    }

    private static int pages(int bytes) {
        return (bytes - 1) / PAGE + 1;
    }

    /** Allocations of one size tend to be released together, so they share slabs only with each other at first. */
    boolean isFor(int bytes) {
        return pages(bytes) == requestedPages;
    }

    List<MemoryRegion> regions() {
        return regions;
    }

    /** The bytes backed by physical memory. No region may be in use. */
    long touched() {
        long bytes = 0;
        for (MemoryRegion region : regions) {
            bytes += region.touched();
        }
        return bytes;
    }

    void unmap() {
        mapping.release();
    }
}
