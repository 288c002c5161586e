package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.io.MemorySlab.Layout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class MemoryPoolTest {

    private static final int MIB = 1 << 20;

    private final AtomicLong sharedBytes = new AtomicLong();
    private final MemoryPool memory = new MemoryPool(sharedBytes);
    private int mapped;

    /** Counts unreleased mappings. */
    private final class Counted implements Mapping {
        private final ByteBuffer bytes;

        Counted(int length) {
            bytes = ByteBuffer.allocateDirect(length);
            mapped++;
        }

        @Override
        public ByteBuffer buffer() {
            return bytes;
        }

        @Override
        public int length() {
            return bytes.capacity();
        }

        @Override
        public void release() {
            mapped--;
        }
    }

    private Mapping allocate(MemoryPool pool, Layout layout) {
        return pool.allocate(new MemorySlab(new Counted(layout.length()), layout), layout.bytes());
    }

    private Mapping allocateAlone(int length, int addresses) {
        return allocate(memory, new Layout(length, 1, addresses));
    }

    private List<Mapping> allocate(int count, int length) {
        List<Mapping> all = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Mapping reused = memory.tryAllocate(length);
            all.add(reused == null ? allocate(memory, Layout.of(length, true)) : reused);
        }
        return all;
    }

    @Test
    void storesShareOneMemoryBudget() {
        List<MemoryPool> stores = new ArrayList<>();
        for (int i = 0; i < 40; i++) {
            MemoryPool store = new MemoryPool(sharedBytes);
            stores.add(store);
            allocate(store, Layout.minimal(MIB)).release();
        }
        assertEquals(MemoryPool.PROCESS_BUDGET / MIB, mapped);
        stores.forEach(MemoryPool::close);
        assertEquals(0, mapped);
        assertEquals(0, sharedBytes.get());
    }

    @Test
    void releasedRegionIsReusedForSlightlyLargerRequest() {
        allocateAlone(8192, 40_000).release();
        assertNull(memory.tryAllocate(4096), "the pooled region is too large");
        assertNull(memory.tryAllocate(40_001), "the pooled region's address range is too small");
        assertNotNull(memory.tryAllocate(10_000));
        assertNull(memory.tryAllocate(10_000), "the region is handed out only once");
        assertEquals(1, mapped);
    }

    @Test
    void largestFittingRegionIsReused() {
        for (int length : new int[] {4096, 12_288, 8192, 20_480}) {
            allocateAlone(length, 20_480).release();
        }
        long pooled = sharedBytes.get();
        assertNotNull(memory.tryAllocate(16_000));
        assertEquals(pooled - 12_288, sharedBytes.get());
    }

    @Test
    void pooledIdleMemoryIsBounded() {
        List<Mapping> all = new ArrayList<>();
        for (int i = 0; i < 30; i++) {
            all.add(allocateAlone(MIB, MIB));
        }
        all.forEach(Mapping::release);
        assertEquals(8, mapped);
    }

    @Test
    void unusedRegionsOfSharedSlabsCountAgainstTheAllowance() {
        List<Mapping> small = allocate(10 * MemorySlab.SHARED_REGIONS, MemorySlab.MAX_SHARED);
        allocateAlone(MIB, MIB).release();
        assertEquals(11, mapped);
        for (int i = 0; i < small.size(); i++) {
            if (i % MemorySlab.SHARED_REGIONS != 0) {
                small.get(i).release();
            }
        }
        assertEquals(10, mapped);
    }

    @Test
    void doubleReleasePoolsOnce() {
        Mapping allocation = allocateAlone(MIB, MIB);
        allocation.release();
        allocation.release();
        assertNotNull(memory.tryAllocate(MIB));
        assertNull(memory.tryAllocate(MIB));
    }

    @Test
    void closeFreesPooledRegionsAndThoseReleasedLater() {
        Mapping early = allocateAlone(MIB, MIB);
        Mapping late = allocateAlone(MIB, MIB);
        early.release();
        assertEquals(2, mapped);
        memory.close();
        assertEquals(1, mapped);
        assertTrue(late.buffer().capacity() == MIB, "still in use");
        late.release();
        assertEquals(0, mapped);
    }

    @Test
    void smallAllocationsShareASlabUntilTheLastIsReleased() {
        List<Mapping> all = allocate(MemorySlab.SHARED_REGIONS, 5000);
        assertEquals(1, mapped);
        for (int i = 0; i < all.size(); i++) {
            all.get(i).buffer().putInt(0, i).putInt(4996, i);
        }
        memory.close();
        for (int i = 0; i < all.size(); i++) {
            assertEquals(1, mapped);
            assertEquals(i, all.get(i).buffer().getInt(0));
            assertEquals(i, all.get(i).buffer().getInt(4996));
            all.get(i).release();
        }
        assertEquals(0, mapped);
        assertNull(memory.tryAllocate(5000), "the slab is unmapped");
    }

    @Test
    void regionOfASharedSlabIsZeroedForALargerTable() {
        List<Mapping> all = allocate(2, 4096);
        all.get(0).buffer().putInt(4092, 7);
        all.get(0).release();
        assertEquals(ByteBuffer.allocate(8192), allocate(1, 8192).get(0).buffer());
        assertEquals(1, mapped);
    }

    /** A load allocates a sequence column with each table, and releases all columns at its end. */
    @Test
    void allocationsOfDifferentSizesDoNotPinEachOther() {
        List<Mapping> columns = new ArrayList<>();
        for (int i = 0; i < MemorySlab.SHARED_REGIONS; i++) {
            allocate(1, 6 * 4096);
            columns.addAll(allocate(1, 2 * 4096));
        }
        columns.forEach(Mapping::release);
        memory.close();
        assertEquals(1, mapped);
    }
}
