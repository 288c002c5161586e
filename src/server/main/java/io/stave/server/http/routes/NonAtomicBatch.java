package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.PartialWrites;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Executes each command of an HTTP or gRPC batch independently, so they may span shards and some may fail. None is
 * handed off, because the response has no way to report that.
 */
public final class NonAtomicBatch {

    private final KeyValueService service;
    private final List<Command> commands;
    private final Consistency level;

    /** The latest attempt of each command. */
    private final List<CompletableFuture<Outcome>> outcomes = new ArrayList<>();

    /** Set by the thread that completes an attempt; attempts do not overlap. */
    private volatile boolean hasWritten;

    public NonAtomicBatch(KeyValueService service, List<Command> commands, Consistency consistency) {
        this.service = service;
        this.commands = commands;
        this.level = consistency == Consistency.ONE ? Consistency.QUORUM : consistency;
    }

    /** Passes on a result for each command, or fails the request. */
    public void execute(Exchange exchange, Consumer<List<Result>> next) {
        exchange.callWithRetry(this::attempt, this::error, next);
    }

    /** Executes the commands that have not succeeded yet, and later ones on the same keys to preserve their order. */
    private CompletableFuture<List<Result>> attempt() {
        Set<NamespacedKey> retried = new HashSet<>();
        for (int i = 0; i < commands.size(); i++) {
            Command command = commands.get(i);
            if (i == outcomes.size()) {
                outcomes.add(service.execute(ServiceTransaction.of(command), level));
            } else if (outcomes.get(i).isCompletedExceptionally() || retried.contains(command.key())) {
                retried.add(command.key());
                outcomes.set(i, service.execute(ServiceTransaction.of(command), level));
            }
        }
        return CompletableFuture.allOf(outcomes.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> outcomes.stream()
                        .map(outcome -> outcome.join().result())
                        .toList())
                .exceptionallyCompose(any -> {
                    if (outcomes.stream().anyMatch(PartialWrites::hasWritten)) {
                        hasWritten = true;
                    }
                    return CompletableFuture.failedFuture(PartialWrites.worst(outcomes));
                });
    }

    private Throwable error(Throwable failure) {
        Throwable error = hasWritten ? PartialWrites.afterWrites(failure) : failure;
        return error instanceof ServiceException known
                        && !known.invitesRetry()
                        && known.reason() != Reason.OUTCOME_UNKNOWN
                ? new ServiceException(
                        known.reason(),
                        "other operations may have taken effect, but one failed: " + known.getMessage(),
                        known)
                : error;
    }
}
