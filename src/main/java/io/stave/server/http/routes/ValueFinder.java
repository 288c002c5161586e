package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.Value;
import io.stave.server.util.MemoryBudget;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads a value for an HTTP or gRPC response, and reserves the memory for it. If the memory is not available, the value
 * is dropped and read again later. To make that rare, the size of the client's previous value is reserved in advance,
 * since a client that reads one large value tends to read more.
 */
public final class ValueFinder {

    private final MemoryQueue memory;

    public ValueFinder(MemoryQueue memory) {
        this.memory = memory;
    }

    /**
     * Reads a value.
     *
     * @param read calls the service
     * @param needed the memory that the response needs
     * @param next receives the value once that memory is reserved
     */
    public void find(
            Exchange exchange,
            Supplier<CompletableFuture<@Nullable Value>> read,
            ToLongFunction<@Nullable Value> needed,
            Consumer<@Nullable Value> next) {
        long expected = exchange.client().expected();
        if (expected <= MemoryBudget.SMALL) {
            read(exchange, read, needed, next, 0);
        } else {
            exchange.client().expect(0); // if this request times out, the next one need not wait
            memory.await(exchange, expected, () -> read(exchange, read, needed, next, expected));
        }
    }

    private void read(
            Exchange exchange,
            Supplier<CompletableFuture<@Nullable Value>> read,
            ToLongFunction<@Nullable Value> needed,
            Consumer<@Nullable Value> next,
            long taken) {
        exchange.then(read.get(), value -> {
            long bytes = needed.applyAsLong(value);
            exchange.client().expect(bytes);
            if (bytes > taken && !exchange.memory().tryReserve(bytes - taken)) {
                // Drop the value, and read it again when memory is available.
                memory.await(exchange, bytes - taken, () -> read(exchange, read, needed, next, bytes));
                return;
            }
            exchange.memory().free(Math.max(0, taken - bytes));
            next.accept(value);
        });
    }
}
