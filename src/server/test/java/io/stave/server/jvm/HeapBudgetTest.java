package io.stave.server.jvm;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.EnumSet;
import org.junit.jupiter.api.Test;

class HeapBudgetTest {

    private static final long MIB = 1 << 20;

    /** No limit is clamped at this size. */
    private static final long HEAP = 256 * MIB;

    @Test
    void heapBudgetsAddUpToTheDocumentedFractions() {
        assertEquals(HEAP * 54 / 64, sum(HeapBudget.REQUESTS, HeapBudget.SCAN_CURSORS));
        assertEquals(HEAP * 7 / 64, sum(HeapBudget.WAITING_BODIES, HeapBudget.REPLY_BUFFER));
        assertEquals(HEAP * 85 / 256, sum(HeapBudget.PENDING_WRITES, HeapBudget.REPLICA_CHANGES));
        assertEquals(HEAP * 3 / 32, sum(HeapBudget.PEER_QUEUE, HeapBudget.FORWARDED_MESSAGES));
    }

    @Test
    void heapBudgetsAreClampedToTheirMinimumAndMaximum() {
        assertEquals(4 * MIB, HeapBudget.WRITE_QUEUE.bytes(16 * MIB));
        assertEquals(64 * MIB, HeapBudget.WRITE_QUEUE.bytes(4096 * MIB));
        assertEquals(16_384 * MIB, HeapBudget.REQUESTS.bytes(65_536 * MIB));
    }

    private static long sum(HeapBudget first, HeapBudget last) {
        return EnumSet.range(first, last).stream()
                .mapToLong(budget -> budget.bytes(HEAP))
                .sum();
    }
}
