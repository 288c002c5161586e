package io.stave.server.replica.feed;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Batches the read barriers of change feed requests ({@link Watchers.Source#catchUp}), as group commit batches fsyncs.
 * A request never joins the call in flight, which may have started before a write that the request must see, but shares
 * the next one. Thread-safe.
 */
final class CatchUpRounds {

    private final Supplier<CompletableFuture<Long>> catchUp;

    // Guarded by this.
    private boolean inFlight;
    private @Nullable CompletableFuture<Long> queued;

    CatchUpRounds(Supplier<CompletableFuture<Long>> catchUp) {
        this.catchUp = catchUp;
    }

    /** Completes with the result of a round that starts after this call. */
    CompletableFuture<Long> next() {
        CompletableFuture<Long> round;
        synchronized (this) {
            if (queued == null) {
                queued = new CompletableFuture<>();
            }
            round = queued;
            if (inFlight) {
                return round;
            }
            inFlight = true;
        }
        startQueued();
        return round;
    }

    private void startQueued() {
        CompletableFuture<Long> round;
        synchronized (this) {
            round = queued;
            queued = null;
            inFlight = round != null;
        }
        if (round == null) {
            return;
        }
        // Through thenCompose, so that a source that throws fails this round only.
        var unused = CompletableFuture.completedFuture(catchUp)
                .thenCompose(Supplier::get)
                .whenComplete((lagMillis, failure) -> {
                    startQueued();
                    if (failure == null) {
                        round.complete(lagMillis);
                    } else {
                        round.completeExceptionally(failure);
                    }
                });
    }
}
