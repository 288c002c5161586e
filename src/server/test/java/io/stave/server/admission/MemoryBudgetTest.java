package io.stave.server.admission;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.admission.MemoryBudget.Share;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests how the memory budget is shared among connections. */
class MemoryBudgetTest {

    private static final int STEP = 1 << 10;

    private final MemoryBudget memory = new MemoryBudget(16 << 20);

    private Share authenticatedShare() {
        Share share = memory.share();
        share.authenticated(true);
        return share;
    }

    private static long takeAll(Share share) {
        long taken = 0;
        while (share.tryReserve(STEP)) {
            taken += STEP;
        }
        return taken;
    }

    @Test
    void connectionsHoardingMemoryAreClosedToMakeRoomForNewOnes() {
        List<Share> greedy = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            Share share = authenticatedShare();
            long taken = takeAll(share);
            assertTrue(taken <= memory.maxPerConnection() + MemoryBudget.UNCOUNTED, "took " + taken);
            greedy.add(share);
        }
        assertFalse(authenticatedShare().tryReserve(100 << 10));
        long now = System.nanoTime();
        assertTrue(greedy.stream().noneMatch(share -> share.isOverLimit(now)), "a large request gets a grace period");
        for (Share share : greedy) {
            if (share.isOverLimit(now + TimeUnit.SECONDS.toNanos(6))) {
                share.close();
            }
        }
        assertTrue(authenticatedShare().tryReserve(100 << 10));
        assertTrue(memory.reserved() > 1 << 20, "connections that hold little memory should keep it");
    }

    @Test
    void unauthenticatedClientsCannotExhaustTheMemoryBudget() {
        for (int i = 0; i < 10_000; i++) {
            Share anonymous = memory.share();
            assertTrue(
                    anonymous.tryReserve(MemoryBudget.UNCOUNTED), "every client needs enough memory to authenticate");
            long unused = takeAll(anonymous);
        }
        assertTrue(authenticatedShare().tryReserve(6 << 20));
    }

    @Test
    void closedConnectionReleasesItsMemory() {
        List<Share> shares = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            Share share = authenticatedShare();
            share.add(i * 100_000L);
            share.release(i * 1_000L);
            shares.add(share);
        }
        assertTrue(memory.reserved() > 4_000_000);
        shares.forEach(Share::close);
        assertEquals(0, memory.reserved());
        Share ended = shares.get(0);
        assertFalse(ended.tryReserve(1));
        ended.release(100_000);
        assertEquals(0, memory.reserved(), "a release after close must not be counted twice");
    }

    @Test
    void connectionCanReserveMemoryUpToItsReportedLimit() {
        for (Share share : List.of(authenticatedShare(), memory.share(), authenticatedShare())) {
            long limit = share.currentLimit();
            assertTrue(share.tryReserve(limit));
            assertFalse(share.tryReserve(2 * MemoryBudget.UNCOUNTED));
        }
    }

    @Test
    void memoryBudgetRejectsReservationsOverItsLimit() {
        MemoryBudget memory = new MemoryBudget(100);
        assertTrue(memory.tryReserve(60));
        assertFalse(memory.tryReserve(60));
        memory.release(60);
        assertEquals(0, memory.reserved());
        assertTrue(memory.tryReserve(100));
    }
}
