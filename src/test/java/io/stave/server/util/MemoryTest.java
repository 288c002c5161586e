package io.stave.server.util;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.util.Memory.Share;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Who may hold how much of the memory for connections. */
class MemoryTest {

    private static final int STEP = 1 << 10;

    private final Memory memory = new Memory(16 << 20);

    private Share known() {
        Share share = memory.share();
        share.known(true);
        return share;
    }

    private static long takeAll(Share share) {
        long taken = 0;
        while (share.take(STEP)) {
            taken += STEP;
        }
        return taken;
    }

    @Test
    void whoeverHoldsMostHasToGiveWhenOthersCome() {
        List<Share> greedy = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            Share share = known();
            long taken = takeAll(share);
            assertTrue(taken <= memory.most() + Memory.UNCOUNTED, "took " + taken);
            greedy.add(share);
        }
        assertFalse(known().take(100 << 10));
        long now = System.nanoTime();
        assertTrue(greedy.stream().noneMatch(share -> share.isGreedy(now)), "a long request has time to arrive");
        for (Share share : greedy) {
            if (share.isGreedy(now + TimeUnit.SECONDS.toNanos(6))) {
                share.close();
            }
        }
        assertTrue(known().take(100 << 10));
        assertTrue(memory.taken() > 1 << 20, "who holds little may keep it");
    }

    @Test
    void strangersLeaveMostToThoseWhoAreKnown() {
        for (int i = 0; i < 10_000; i++) {
            Share stranger = memory.share();
            assertTrue(stranger.take(Memory.UNCOUNTED), "everybody can say who he is");
            long unused = takeAll(stranger);
        }
        assertTrue(known().take(6 << 20));
    }

    @Test
    void whatAConnectionHeldIsFreeWhenItHasEnded() {
        List<Share> shares = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            Share share = known();
            share.add(i * 100_000L);
            share.give(i * 1_000L);
            shares.add(share);
        }
        assertTrue(memory.taken() > 4_000_000);
        shares.forEach(Share::close);
        assertEquals(0, memory.taken());
        Share ended = shares.get(0);
        assertFalse(ended.take(1));
        ended.give(100_000);
        assertEquals(0, memory.taken(), "what is given back late was given back before");
    }

    @Test
    void aShareTellsHowMuchItMayHold() {
        for (Share share : List.of(known(), memory.share(), known())) {
            long most = share.most();
            assertTrue(share.take(most));
            assertFalse(share.take(2 * Memory.UNCOUNTED));
        }
    }
}
