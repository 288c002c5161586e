package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Value;
import io.stave.server.util.Shared;
import java.util.concurrent.CompletableFuture;
import java.util.function.ObjLongConsumer;

/** Reads changes with their values when there is memory: 1 MiB of them for an answer, or less where it is short. */
final class ChangedValues {

    private static final int ANSWER = Value.CHUNK_LENGTH;

    /** As they are sent, and as some are read. */
    private static final long MEMORY = ANSWER * (ValueJson.MEMORY_FACTOR + 8);

    private static final int SHORT_ANSWER = ANSWER / 16;
    private static final long LITTLE_MEMORY = 5L * ANSWER / 2;

    private final Shared shared;
    private final MemoryQueue memory;

    ChangedValues(Shared shared, MemoryQueue memory) {
        this.shared = shared;
        this.memory = memory;
    }

    /**
     * Reads what has changed already.
     *
     * @param next gets it, and how many bytes of the request's memory it holds
     */
    void read(Exchange exchange, Query query, ObjLongConsumer<ChangedKeys> next) {
        if (exchange.memory().take(MEMORY)) {
            read(exchange, query.withValues(ANSWER), MEMORY, next);
        } else {
            memory.await(
                    exchange, LITTLE_MEMORY, () -> read(exchange, query.withValues(SHORT_ANSWER), LITTLE_MEMORY, next));
        }
    }

    private void read(Exchange exchange, Query query, long taken, ObjLongConsumer<ChangedKeys> next) {
        CompletableFuture<ChangedKeys> answer = shared.service()
                .changes(query)
                .exceptionallyCompose(failure -> CompletableFuture.failedFuture(ChangeFeed.explain(failure)));
        exchange.then(answer, changed -> {
            // Of what it has: it might not get back what it gave, for others who were woken take all that they can.
            long held = ChangeFeed.bytes(changed);
            if (held <= taken) {
                exchange.memory().give(taken - held);
            } else if (!exchange.memory().take(held - taken)) {
                throw MemoryQueue.tooLittle();
            }
            next.accept(changed, held);
        });
    }
}
