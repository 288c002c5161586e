package io.stave.server.cluster.route;

import io.stave.server.service.ServiceException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Tries a request again while nothing was done for it. Whatever may have been done is for the caller to judge. */
final class Retry {

    /**
     * Each further pause is a millisecond longer: most waits are short, and thousands of requests may share a long one.
     */
    private static final int FIRST_PAUSE_MILLIS = 20;

    private Retry() {}

    /**
     * Completes with what an attempt has, or fails as it does.
     *
     * @param attempt completes with null if nothing was done
     * @param otherwise says why there is no answer when the time is up
     */
    static <T> CompletableFuture<T> until(
            Deadline deadline, Supplier<CompletableFuture<@Nullable T>> attempt, Supplier<ServiceException> otherwise) {
        CompletableFuture<T> done = new CompletableFuture<>();
        attempt(deadline, attempt, otherwise, done, FIRST_PAUSE_MILLIS);
        return done;
    }

    private static <T> void attempt(
            Deadline deadline,
            Supplier<CompletableFuture<@Nullable T>> attempt,
            Supplier<ServiceException> otherwise,
            CompletableFuture<T> done,
            int pauseMillis) {
        CompletableFuture<@Nullable T> tried;
        try {
            tried = attempt.get();
        } catch (RuntimeException | OutOfMemoryError e) { // or whoever has asked would wait for ever
            tried = CompletableFuture.failedFuture(e);
        }
        var unused = tried.whenComplete((result, failure) -> {
            if (failure != null) {
                done.completeExceptionally(ServiceException.cause(failure));
            } else if (result != null) {
                done.complete(result);
            } else if (deadline.isOver()) {
                done.completeExceptionally(otherwise.get());
            } else {
                deadline.machine().after(pauseMillis, () -> {
                    if (deadline.isOver()) { // The process may have stood still for any time.
                        done.completeExceptionally(otherwise.get());
                    } else {
                        attempt(deadline, attempt, otherwise, done, pauseMillis + 1);
                    }
                });
            }
        });
    }
}
