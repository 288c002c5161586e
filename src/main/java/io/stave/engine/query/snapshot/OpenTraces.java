package io.stave.engine.query.snapshot;

import io.stave.engine.lock.Platform;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Captures where snapshots are opened, for the warning about one that was never closed. A stack trace costs more than a
 * short query, so a store takes only a limited number per second, until a leak without one has been found.
 *
 * <p>Thread-safe; a race only changes that number a little.
 */
final class OpenTraces {

    static final int MAX_PER_SECOND = 1000;

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private volatile boolean unlimited;
    private long secondStart = Platform.nanoTime();
    private int taken;

    /** Returns null if there have been too many. */
    @Nullable
    Throwable capture() {
        long now = Platform.nanoTime();
        if (now - secondStart >= SECOND) {
            secondStart = now;
            taken = 0;
        }
        if (taken >= MAX_PER_SECOND && !unlimited) {
            return null;
        }
        taken++;
        return new Throwable("it was opened here");
    }

    /** Captures every trace from now on. */
    void missed() {
        unlimited = true;
    }
}
