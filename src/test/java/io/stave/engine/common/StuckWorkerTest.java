package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** Tests how long a close waits for a worker that calls the application. */
class StuckWorkerTest {

    private final Worker worker =
            EngineSettings.DEFAULT.worker("stave-test", new BackgroundErrorHandler(), () -> Worker.UNTIL_WOKEN);

    @Test
    void stuckTaskIsAbandonedAndLaterOnesRunWhenItReturns() {
        CompletableFuture<Void> released = new CompletableFuture<>();
        CompletableFuture<Void> later = new CompletableFuture<>();
        worker.execute(released::join);
        worker.execute(() -> later.complete(null));
        assertFalse(worker.close(1));
        assertFalse(later.isDone());
        released.complete(null);
        later.join();
    }

    @Test
    void timeoutAppliesToEachCallAndNotToTheirSum() {
        long timeout = TimeUnit.MILLISECONDS.toNanos(500);
        long end = System.nanoTime() + 2 * timeout;
        worker.execute(() -> {
            while (System.nanoTime() - end < 0) {
                LockSupport.parkNanos(timeout / 100);
                worker.progressed();
            }
        });
        assertTrue(worker.close(timeout));
    }
}
