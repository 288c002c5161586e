package io.stave.engine.common;

import io.stave.engine.lock.Interrupts;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Completes futures. That can need memory, so on a full heap these methods retry until there is some (I22). A repeated
 * completion keeps the result, and runs the dependents that are left.
 */
public final class Futures {

    private static final long RETRY_NANOS = 50_000_000;

    private Futures() {}

    public static <T extends @Nullable Object> void complete(CompletableFuture<T> future, @Nullable T result) {
        finish(future, result, null);
    }

    public static void fail(CompletableFuture<?> future, Throwable failure) {
        finish(future, null, failure);
    }

    private static <T extends @Nullable Object> void finish(
            CompletableFuture<T> future, @Nullable T result, @Nullable Throwable failure) {
        while (true) {
            try {
                boolean unused = failure == null ? future.complete(result) : future.completeExceptionally(failure);
                return;
            } catch (OutOfMemoryError | InternalError e) { // the JDK wraps some failures to link a call
                Interrupts.sleepThrough(RETRY_NANOS);
            }
        }
    }
}
