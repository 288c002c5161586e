package io.stave.server.replica;

import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.util.concurrent.CompletableFuture;

/** Brings transactions to replicas, in one order for all of them. */
@FunctionalInterface
public interface Log {

    /** Appends a transaction; completes with what became of it once it is applied, and as durable as the log is. */
    CompletableFuture<Outcome> append(Transaction transaction);
}
