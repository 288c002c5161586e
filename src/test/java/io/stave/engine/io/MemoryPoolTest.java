package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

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

    private MemoryRegion region(int length, int addresses) {
        MemoryRegion region = new MemoryRegion(new Counted(addresses));
        region.prepare(length);
        return region;
    }

    @Test
    void storesShareOneMemoryBudget() {
        List<MemoryPool> stores = new ArrayList<>();
        for (int i = 0; i < 40; i++) {
            MemoryPool store = new MemoryPool(sharedBytes);
            stores.add(store);
            store.lend(region(MIB, MIB), MIB).release();
        }
        assertEquals(MemoryPool.PROCESS_BUDGET / MIB, mapped);
        stores.forEach(MemoryPool::close);
        assertEquals(0, mapped);
        assertEquals(0, sharedBytes.get());
    }

    private Mapping lend(int length, int addresses) {
        return memory.lend(region(length, addresses), length);
    }

    @Test
    void releasedRegionIsReusedForSlightlyLargerRequest() {
        MemoryRegion region = region(8192, 40_000);
        memory.lend(region, 8192).release();
        assertNull(memory.take(4096), "the pooled region is too large");
        assertNull(memory.take(40_001), "the pooled region's address range is too small");
        assertSame(region, memory.take(10_000));
        assertNull(memory.take(10_000), "the region is handed out only once");
        assertEquals(1, mapped);
    }

    @Test
    void largestFittingRegionIsReused() {
        List<Mapping> all = new ArrayList<>();
        for (int length : new int[] {4096, 12_288, 8192, 20_480}) {
            all.add(lend(length, 20_480));
        }
        all.forEach(Mapping::release);
        MemoryRegion taken = memory.take(16_000);
        assertNotNull(taken);
        assertEquals(12_288, taken.touched());
    }

    @Test
    void pooledIdleMemoryIsBounded() {
        List<Mapping> all = new ArrayList<>();
        for (int i = 0; i < 30; i++) {
            all.add(lend(MIB, MIB));
        }
        all.forEach(Mapping::release);
        assertEquals(8, mapped);
    }

    @Test
    void doubleReleasePoolsOnce() {
        Mapping other = lend(MIB, MIB);
        other.release();
        other.release();
        assertNotNull(memory.take(MIB));
        assertNull(memory.take(MIB));
    }

    @Test
    void closeFreesPooledRegionsAndThoseReleasedLater() {
        Mapping early = lend(MIB, MIB);
        Mapping late = lend(MIB, MIB);
        early.release();
        assertEquals(2, mapped);
        memory.close();
        assertEquals(1, mapped);
        assertTrue(late.buffer().capacity() == MIB, "still in use");
        late.release();
        assertEquals(0, mapped);
    }
}
