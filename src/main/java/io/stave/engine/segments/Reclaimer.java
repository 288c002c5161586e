package io.stave.engine.segments;

import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.Futures;
import io.stave.engine.common.Worker;
import io.stave.engine.lock.Platform;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Frees retired resources on a background thread as soon as their readers have left. */
public final class Reclaimer {

    /** The warning to log when {@link #close} returns false. */
    public static final String STUCK_READ =
            "a read has not finished, so its files stay mapped until they are garbage-collected."
                    + " Restart the process if you need their disk space.";

    /** A read copies at most one value, so a read that takes longer than this is stuck. */
    private static final long READ_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(60);

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final int MAX_AWAIT_POLLS = 2_000;

    private final ReaderEpoch epoch;
    private final Worker worker;
    private final long closeTimeoutNanos;

    public Reclaimer(ReaderEpoch epoch, BackgroundErrorHandler errorHandler, EngineSettings settings) {
        this(epoch, errorHandler, settings, READ_TIMEOUT_NANOS);
    }

    /** For tests: sets the time that {@link #close} waits for readers, in nanoseconds. */
    public Reclaimer(
            ReaderEpoch epoch, BackgroundErrorHandler errorHandler, EngineSettings settings, long closeTimeoutNanos) {
        this.epoch = epoch;
        this.closeTimeoutNanos = closeTimeoutNanos;
        this.worker = settings.worker("stave-reclaim", errorHandler, this::reclaim);
    }

    /** Runs {@code free} once all current readers have left. */
    public void retire(Runnable free) {
        epoch.retire(free);

        worker.wake();
    }

    /** Waits up to two seconds for everything retired so far to be freed. */
    public void await() {
        await(() -> false);
    }

    /** Like {@link #await()}, but returns as soon as {@code enough} holds. */
    public void await(BooleanSupplier enough) {
        for (int i = 0; i < MAX_AWAIT_POLLS && !enough.getAsBoolean(); i++) {
            CompletableFuture<Boolean> drained = new CompletableFuture<>();
            worker.executeOrRun(() -> {
                int left = 0;
                try {
                    left = epoch.reclaim();
                } finally {
                    Futures.complete(drained, left == 0); // even after an exception, or the caller would hang
                }
            });
            if (Platform.join(drained)) {
                return;
            }
            Platform.park(null, RETRY_NANOS);
        }
    }

    /**
     * Waits for running reads and frees everything. No new reader may enter. A read can fail to ever finish: on Java
     * 17, the asynchronous error for a truncated mapped file can hit a thread just before it leaves the epoch.
     *
     * @return whether all readers have left. If not, nothing that a reader might use may ever be freed
     */
    public boolean close() {
        worker.close();
        // Makes the loop below wait for current readers even if nothing else was retired.
        epoch.retire(() -> {});
        long started = Platform.nanoTime();
        while (epoch.reclaim() > 0) {
            if (Platform.nanoTime() - started > closeTimeoutNanos) {
                return false;
            }
            Platform.park(null, RETRY_NANOS / 10);
        }
        return true;
    }

    private long reclaim() {
        return epoch.reclaim() > 0 ? RETRY_NANOS : Worker.UNTIL_WOKEN;
    }
}
