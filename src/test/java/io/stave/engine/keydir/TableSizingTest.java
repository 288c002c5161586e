package io.stave.engine.keydir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class TableSizingTest {

    @Test
    void growthStaysWithinTheMemoryBound() {
        int pages = 0;
        for (int slots = 8; slots < TableSizing.MAX_SLOTS; ) {
            int next = TableSizing.next(slots);
            assertTrue(next > slots, "grows from " + slots);
            assertTrue(TableSizing.limit(next) > TableSizing.limit(slots), "holds more than " + slots);
            assertTrue(TableSizing.tail(slots) < slots, "has slots outside the overflow tail: " + slots);
            int bytes = TableSizing.allocate(Math.min(next, 1 << 20), TableSizing.SLOT, new HeapMemory())
                    .capacity();
            assertTrue(bytes >= Math.min(next, 1 << 20) * TableSizing.SLOT, "fits");
            pages = (next * TableSizing.SLOT + TableSizing.PAGE - 1) / TableSizing.PAGE;
            if (pages > 4) { // worst-case bytes per key, right after growth
                double worst = (double) pages * TableSizing.PAGE / TableSizing.limit(slots);
                assertTrue(worst < 36, worst + " bytes per key after growth from " + slots + " slots to " + next);
            }
            if (pages > 1 << 18) {
                break;
            }
            slots = next;
        }
        assertTrue(pages > 1 << 18, "the largest table size was reached");
    }

    @Test
    void slotCountIsTheSmallestThatFitsTheKeys() {
        assertEquals(8, TableSizing.slotsFor(0));
        assertEquals(8, TableSizing.slotsFor(8));
        assertEquals(16, TableSizing.slotsFor(9));
        assertEquals(128, TableSizing.slotsFor(128));
        for (int least = 129; least < 100_000; least++) {
            int slots = TableSizing.slotsFor(least);
            assertTrue(
                    slots >= least && slots - least < TableSizing.PAGE / TableSizing.SLOT + 1,
                    least + " gives " + slots);
        }
        assertEquals(TableSizing.MAX_SLOTS, TableSizing.slotsFor(TableSizing.MAX_SLOTS));
    }

    @Test
    void tableLargerThanTheMaxBufferIsRejected() {
        IllegalStateException e =
                assertThrows(IllegalStateException.class, () -> TableSizing.slotsFor(TableSizing.MAX_SLOTS + 1L));
        assertTrue(e.getMessage().contains("89478314"), e.getMessage());
    }
}
