package io.stave.server.cluster.route;

import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Repeats a request until an {@link Attempt} is no longer retryable or the deadline passes. */
final class Retry {

    /** Each further delay is 1 ms longer: most waits are short, but thousands of requests may share a long one. */
    private static final int INITIAL_DELAY_MILLIS = 20;

    private Retry() {}

    /**
     * Completes with the value of the first attempt that is done, or fails with the error of the first that fails.
     *
     * @param timeout creates the error to fail with when the deadline passes
     */
    static <T extends @Nullable Object> CompletableFuture<T> until(
            Deadline deadline, Supplier<CompletableFuture<Attempt<T>>> attempt, Supplier<ServiceException> timeout) {
        CompletableFuture<T> done = new CompletableFuture<>();
        attempt(deadline, attempt, timeout, done, INITIAL_DELAY_MILLIS);
        return done;
    }

    private static <T extends @Nullable Object> void attempt(
            Deadline deadline,
            Supplier<CompletableFuture<Attempt<T>>> attempt,
            Supplier<ServiceException> timeout,
            CompletableFuture<T> done,
            int pauseMillis) {
        CompletableFuture<Attempt<T>> tried;
        try {
            tried = attempt.get();
        } catch (RuntimeException | OutOfMemoryError e) { // otherwise the caller would wait forever
            tried = CompletableFuture.failedFuture(e);
        }
        var unused = tried.whenComplete((result, failure) -> {
            if (failure != null) {
                done.completeExceptionally(ServiceException.cause(failure));
            } else if (result instanceof Attempt.Done<T> success) {
                done.complete(success.value());
            } else if (result instanceof Attempt.Failed<T> failed) {
                done.completeExceptionally(failed.error());
            } else if (deadline.isExpired()) {
                done.completeExceptionally(timeout.get());
            } else {
                deadline.machine().schedule(pauseMillis, () -> {
                    if (deadline.isExpired()) { // The process may have been paused for any length of time.
                        done.completeExceptionally(timeout.get());
                    } else {
                        attempt(deadline, attempt, timeout, done, pauseMillis + 1);
                    }
                });
            }
        });
    }
}
