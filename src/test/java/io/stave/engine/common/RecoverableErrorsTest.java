package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreFullException;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.support.TestNanoClock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that a recoverable error state is logged once when it starts and once when it ends, however many failures occur
 * in between.
 */
class RecoverableErrorsTest {

    private static final Logger LOG = Logger.getLogger("io.stave");

    private final IOException cause = new IOException("Too many open files");
    private final TestNanoClock clock = new TestNanoClock();
    private final RecoverableErrors errors = new RecoverableErrors(new StoreLog(Path.of("store")), clock);
    private final List<String> lines = new ArrayList<>();
    private final Level before = LOG.getLevel();

    private final Handler handler = new Handler() {
        @Override
        public void publish(LogRecord line) {
            assertEquals(null, line.getThrown(), "no stack trace is logged");
            lines.add(line.getLevel() + " " + line.getMessage());
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    };

    @BeforeEach
    void listen() {
        LOG.setLevel(Level.INFO);
        LOG.addHandler(handler);
        LOG.setUseParentHandlers(false); // keeps the provoked errors out of the build log
    }

    @AfterEach
    void restoreLogger() {
        LOG.setUseParentHandlers(true);
        LOG.removeHandler(handler);
        LOG.setLevel(before);
    }

    @Test
    void sealOnAFullDiskDoesNotClaimThatAWriteWasUndone() {
        errors.failed(Work.SEALS, new StoreFullException("installing", new NoSpaceException("MANIFEST.tmp", null)));

        assertEquals(
                List.of("complete segments cannot be sealed: MANIFEST.tmp: No space left on device. No write is lost,"
                        + " and sealing is retried every minute; check the disk's free space and inodes."),
                errors.messages());
    }

    @Test
    void recoverableErrorIsLoggedWhenItBeginsAndEnds() {
        for (int i = 0; i < 500; i++) {
            errors.failed(Work.HINTS, cause);
            errors.failed(Work.WRITES, cause);
        }
        assertEquals(2, lines.size(), lines::toString);
        assertTrue(lines.get(1).startsWith("WARNING store: writes fail: java.io.IOException: Too many open files. "));
        assertEquals(2, errors.messages().size());
        assertTrue(errors.messages().get(0).startsWith("writes fail"), "the most severe error comes first");
        errors.succeeded(Work.WRITES);
        errors.succeeded(Work.WRITES);
        assertEquals("INFO store: writes succeed again.", lines.get(2));
        assertEquals(3, lines.size(), lines::toString);
        assertEquals(1, errors.messages().size());
    }

    @Test
    void flappingErrorIsLoggedOncePerMinute() {
        for (int second = 0; second < 120; second++) {
            errors.failed(Work.WRITES, cause);
            errors.succeeded(Work.WRITES);
            clock.sleep(TimeUnit.SECONDS.toNanos(1));
        }
        assertEquals(4, lines.size(), lines::toString);
    }

    /** Otherwise a readiness probe that blocks all writes would never see one succeed. */
    @Test
    void recoverableErrorStateClearsAfterATimeout() {
        errors.failed(Work.WRITES, cause);
        assertTrue(errors.failing(Work.WRITES));
        clock.sleep(TimeUnit.SECONDS.toNanos(10));
        assertFalse(errors.failing(Work.WRITES));
    }
}
