package io.stave.engine.segments;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestSettings;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests that resources are freed after the readers that may hold them have left, and never before (I9). */
class ReclaimerTest {

    private final ReaderEpoch epoch = new ReaderEpoch();

    private Reclaimer reclaimer(boolean inline) {
        return new Reclaimer(epoch, new BackgroundErrorHandler(), TestSettings.of(inline));
    }

    @Test
    void unreferencedResourceIsFreedImmediately() {
        AtomicInteger freed = new AtomicInteger();
        reclaimer(true).retire(freed::incrementAndGet);
        assertEquals(1, freed.get());
    }

    @Test
    void resourceIsFreedAfterItsReaderLeaves() {
        AtomicInteger freed = new AtomicInteger();
        Reclaimer reclaimer = reclaimer(false);
        int slot = epoch.enter();
        reclaimer.retire(freed::incrementAndGet);
        for (int i = 0; i < 50; i++) {
            assertEquals(1, epoch.reclaim());
        }
        assertEquals(0, freed.get());
        epoch.exit(slot);
        while (freed.get() == 0) {
            Thread.onSpinWait();
        }
        reclaimer.close();
        assertEquals(1, freed.get());
    }

    /** A merge waits here, and close waits for the merge. */
    @Test
    @ExtendWith(QuietLog.class)
    void waiterIsWokenEvenIfFreeingFails() throws Exception {
        Reclaimer reclaimer = reclaimer(false);
        for (int i = 0; i < 100; i++) {
            int slot = epoch.enter();
            reclaimer.retire(() -> {
                throw new IllegalStateException("injected");
            });
            Background<Boolean> waiting = Background.start(reclaimer::await);
            epoch.exit(slot);
            waiting.join();
        }
        reclaimer.close();
    }

    /** The segment mappings are freed after close without being retired individually. */
    @Test
    void closeWaitsForReadersEvenIfNothingWasRetired() throws InterruptedException {
        Reclaimer reclaimer = reclaimer(false);
        int slot = epoch.enter();
        CountDownLatch closed = new CountDownLatch(1);
        Thread closing = new Thread(() -> {
            reclaimer.close();
            closed.countDown();
        });
        closing.start();
        while (closing.getState() != Thread.State.TIMED_WAITING && closing.getState() != Thread.State.WAITING) {
            assertEquals(1, closed.getCount(), "closed while a reader was active");
            Thread.onSpinWait();
        }
        assertEquals(1, closed.getCount(), "closed while a reader was active");
        epoch.exit(slot);
        closed.await();
        closing.join();
    }

    /** A JVM error may hit a thread between its read and its exit from the epoch. */
    @Test
    void closeTimesOutOnStuckReaderWithoutFreeing() {
        Reclaimer reclaimer = new Reclaimer(epoch, new BackgroundErrorHandler(), EngineSettings.DEFAULT, 1_000_000);
        AtomicInteger freed = new AtomicInteger();
        int unused = epoch.enter();
        reclaimer.retire(freed::incrementAndGet);
        assertFalse(reclaimer.close());
        assertEquals(0, freed.get());
    }

    @Test
    void closeFreesAllRetiredResources() {
        AtomicInteger freed = new AtomicInteger();
        Reclaimer reclaimer = reclaimer(false);
        for (int i = 0; i < 100; i++) {
            reclaimer.retire(freed::incrementAndGet);
        }
        reclaimer.close();
        assertEquals(100, freed.get());
        assertTrue(epoch.reclaim() == 0);
        assertFalse(Thread.currentThread().isInterrupted());
    }
}
