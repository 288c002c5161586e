package io.stave.server.http.routes;

import io.stave.server.frontend.ServerContext;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Value;
import java.util.concurrent.CompletableFuture;
import java.util.function.ObjLongConsumer;

/**
 * Reads a page of the change feed together with the keys' values, within the memory budget: up to 1 MiB per response,
 * or less when memory is scarce.
 */
final class ChangedValues {

    private static final int RESPONSE_BYTES = Value.CHUNK_LENGTH;

    /** Covers the encoded response plus the values being read. */
    private static final long RESPONSE_MEMORY = RESPONSE_BYTES * (ValueJson.MEMORY_FACTOR + 8);

    private static final int SMALL_RESPONSE_BYTES = RESPONSE_BYTES / 16;
    private static final long SMALL_RESPONSE_MEMORY = 5L * RESPONSE_BYTES / 2;

    private final ServerContext shared;
    private final MemoryQueue memory;

    ChangedValues(ServerContext shared, MemoryQueue memory) {
        this.shared = shared;
        this.memory = memory;
    }

    /**
     * Reads the available changes without waiting.
     *
     * @param next receives the changes and the bytes of request memory that they hold
     */
    void read(Exchange exchange, Query query, ObjLongConsumer<ChangedKeys> next) {
        if (exchange.memory().tryReserve(RESPONSE_MEMORY)) {
            read(exchange, query.withValues(RESPONSE_BYTES), RESPONSE_MEMORY, next);
        } else {
            memory.await(
                    exchange,
                    SMALL_RESPONSE_MEMORY,
                    () -> read(exchange, query.withValues(SMALL_RESPONSE_BYTES), SMALL_RESPONSE_MEMORY, next));
        }
    }

    private void read(Exchange exchange, Query query, long taken, ObjLongConsumer<ChangedKeys> next) {
        CompletableFuture<ChangedKeys> future = shared.service()
                .changes(query)
                .exceptionallyCompose(failure -> CompletableFuture.failedFuture(ChangeFeed.explain(failure)));
        exchange.then(future, changed -> {
            // Adjust the existing reservation: released memory might go to other woken watchers and not come back.
            long held = ChangeFeed.bytes(changed);
            if (held <= taken) {
                exchange.memory().free(taken - held);
            } else if (!exchange.memory().tryReserve(held - taken)) {
                throw MemoryQueue.outOfMemory();
            }
            next.accept(changed, held);
        });
    }
}
