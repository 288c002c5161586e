package io.stave.server.util;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.util.MemoryBudget.Share;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests how the memory budget is shared among connections. */
class MemoryBudgetTest {

    private static final int STEP = 1 << 10;

    private final MemoryBudget memory = new MemoryBudget(16 << 20);

    private Share known() {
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
    void largestHolderYieldsToNewConnections() {
        List<Share> greedy = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            Share share = known();
            long taken = takeAll(share);
            assertTrue(taken <= memory.maxPerConnection() + MemoryBudget.UNCOUNTED, "took " + taken);
            greedy.add(share);
        }
        assertFalse(known().tryReserve(100 << 10));
        long now = System.nanoTime();
        assertTrue(greedy.stream().noneMatch(share -> share.isOverLimit(now)), "a long request has time to arrive");
        for (Share share : greedy) {
            if (share.isOverLimit(now + TimeUnit.SECONDS.toNanos(6))) {
                share.close();
            }
        }
        assertTrue(known().tryReserve(100 << 10));
        assertTrue(memory.reserved() > 1 << 20, "who holds little may keep it");
    }

    @Test
    void unauthenticatedClientsGetOnlyASmallShare() {
        for (int i = 0; i < 10_000; i++) {
            Share stranger = memory.share();
            assertTrue(stranger.tryReserve(MemoryBudget.UNCOUNTED), "everybody can say who he is");
            long unused = takeAll(stranger);
        }
        assertTrue(known().tryReserve(6 << 20));
    }

    @Test
    void closedConnectionReleasesItsMemory() {
        List<Share> shares = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            Share share = known();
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
        assertEquals(0, memory.reserved(), "what is given back late was given back before");
    }

    @Test
    void shareReportsItsLimit() {
        for (Share share : List.of(known(), memory.share(), known())) {
            long most = share.currentLimit();
            assertTrue(share.tryReserve(most));
            assertFalse(share.tryReserve(2 * MemoryBudget.UNCOUNTED));
        }
    }
}
