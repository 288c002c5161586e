package io.stave.server.service;

import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reports the failure of a request that consists of several transactions. A rejection says that nothing was written,
 * which holds only for its own transaction.
 */
public final class PartialWrites {

    private PartialWrites() {}

    /** Completes when all parts have. Its failure invites a retry only if no part has written. */
    public static CompletableFuture<@Nullable Void> allOf(List<CompletableFuture<Outcome>> parts) {
        return CompletableFuture.allOf(parts.toArray(CompletableFuture<?>[]::new))
                .exceptionallyCompose(any -> CompletableFuture.failedFuture(
                        parts.stream().anyMatch(PartialWrites::hasWritten) ? afterWrites(worst(parts)) : worst(parts)));
    }

    /** {@return whether a completed part has changed data} */
    public static boolean hasWritten(CompletableFuture<Outcome> part) {
        return !part.isCompletedExceptionally()
                && part.join().results().stream().anyMatch(result -> result.write() != null);
    }

    /** {@return the failure that allows a retry least, among completed parts of which at least one has failed} */
    public static Throwable worst(List<CompletableFuture<Outcome>> parts) {
        return parts.stream()
                .filter(CompletableFuture::isCompletedExceptionally)
                .map(part -> part.handle((none, failure) -> ServiceException.cause(failure))
                        .join())
                .max(Comparator.comparingInt(PartialWrites::severity))
                .orElseThrow();
    }

    private static int severity(Throwable failure) {
        if (!(failure instanceof ServiceException known) || known.reason() == Reason.OUTCOME_UNKNOWN) {
            return 3;
        }
        return known.reason() == Reason.BUSY ? 0 : known.invitesRetry() ? 1 : 2;
    }

    /** {@return the failure to report if the request has already changed data} */
    public static Throwable afterWrites(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        return cause instanceof OutOfMemoryError || (cause instanceof ServiceException known && known.invitesRetry())
                ? unknown(cause)
                : cause;
    }

    /** {@return the error for a request that failed after it had changed data} */
    public static ServiceException unknown(Throwable cause) {
        return new ServiceException(
                Reason.OUTCOME_UNKNOWN,
                "the request failed partway, so each of its writes may have taken effect or not; the failed step: "
                        + cause.getMessage(),
                cause);
    }
}
