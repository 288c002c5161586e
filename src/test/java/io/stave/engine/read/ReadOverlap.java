package io.stave.engine.read;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.util.concurrent.atomic.AtomicInteger;

/** Assertions about parallel segment reads. */
public final class ReadOverlap {

    private ReadOverlap() {}

    /** Runs an action, and blocks its segment reads until {@code count} of them are in flight at once. */
    public static void assertAtLeast(int count, GateDirectory directory, Runnable action) {
        awaitIdleHelpers();
        AtomicInteger started = new AtomicInteger();
        GateDirectory.Rule rule = directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.READ && GateDirectory.segment(name)) {
                started.incrementAndGet();
                Background.await(() -> started.get() >= count);
            }
        });
        action.run();
        directory.remove(rule);
        assertTrue(started.get() >= count, started + " reads");
    }

    /** A helper may start only after the call that recruited it has returned. */
    static void awaitIdleHelpers() {
        Background.await(() -> ParallelReads.HELPERS.availablePermits() == ParallelReads.MAX_HELPERS);
    }
}
