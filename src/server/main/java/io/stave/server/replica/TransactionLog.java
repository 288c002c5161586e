package io.stave.server.replica;

import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.concurrent.CompletableFuture;

/** Delivers transactions to all replicas in the same order. */
@FunctionalInterface
public interface TransactionLog {

    /** Appends a transaction. Completes with its outcome once it is applied and as durable as this log makes it. */
    CompletableFuture<Outcome> append(ServiceTransaction transaction);
}
