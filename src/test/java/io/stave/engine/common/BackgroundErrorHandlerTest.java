package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(QuietLog.class)
class BackgroundErrorHandlerTest {

    private final BackgroundErrorHandler health = new BackgroundErrorHandler();
    private final IOException first = new IOException("the first");
    private final IOException second = new IOException("the second");

    @Test
    void announcementIsRepeatedUntilThereIsMemoryForIt() {
        AtomicInteger attempts = new AtomicInteger();
        BackgroundErrorHandler starved = new BackgroundErrorHandler(failure -> {
            if (attempts.incrementAndGet() < 3) {
                throw new OutOfMemoryError("for this test");
            }
        });
        starved.fail(new IllegalStateException());
        for (int tick = 0; tick < 5; tick++) {
            starved.retryAnnouncement();
        }
        assertEquals(3, attempts.get());
    }

    @Test
    void errorHandlerInitiallyReportsNoFailure() {
        health.check();
        assertFalse(health.failed());
    }

    @Test
    void writesRejectedAfterFatalErrorReportTheFirstFailure() {
        health.fail(first);
        health.fail(second);
        assertTrue(health.failed());
        for (int i = 0; i < 2; i++) {
            StoreFailedException refused = assertThrows(StoreFailedException.class, health::check);
            assertSame(first, refused.getCause());
        }
    }

    @Test
    void secondFailureIsAttachedAsSuppressed() {
        assertSame(first, health.stop(first).getCause());
        StoreFailedException stopped = health.stop(second);
        assertSame(first, stopped.getCause());
        assertSame(second, stopped.getSuppressed()[0], "the second failure is attached as suppressed");
    }

    @Test
    void failedFsyncStopsTheStoreButOtherIoErrorsDoNot() {
        assertTrue(Failures.translate("testing", first, health) instanceof StoreIOException);
        assertTrue(
                Failures.translate("testing", new NoSpaceException("file", null), health)
                        instanceof StoreFullException);
        assertFalse(health.failed());
        ForceFailedException force = new ForceFailedException("file", first);
        assertSame(force, Failures.translate("testing", force, health).getCause());
        assertTrue(health.failed());
    }
}
