package io.stave.server.http.routes;

import io.stave.server.admission.MemoryBudget;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.Value;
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

    private final MemoryBudget budget;
    private final MemoryQueue memory;

    /** A value on its way to the event loop, and the bytes reserved for that; or the size of one that was dropped. */
    private record Arrival(@Nullable Value value, long reserved, long dropped) {}

    public ValueFinder(MemoryBudget budget, MemoryQueue memory) {
        this.budget = budget;
        this.memory = memory;
    }

    /**
     * Reads a value.
     *
     * @param read calls the service
     * @param needed the memory that the response needs; called on any thread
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
        CompletableFuture<@Nullable Value> found = read.get();
        boolean isHere = found.isDone();
        exchange.then(
                found.thenApply(value -> isHere ? new Arrival(value, 0, 0) : admit(value, needed, taken)), arrival -> {
                    if (arrival.reserved > 0) {
                        budget.release(arrival.reserved);
                    }
                    Value value = arrival.value;
                    long bytes = arrival.dropped > 0 ? arrival.dropped : needed.applyAsLong(value);
                    exchange.client().expect(bytes);
                    if (bytes > taken
                            && (arrival.dropped > 0 || !exchange.memory().tryReserve(bytes - taken))) {
                        // Drop the value, and read it again when memory is available.
                        memory.await(exchange, bytes - taken, () -> read(exchange, read, needed, next, bytes));
                        return;
                    }
                    exchange.memory().free(Math.max(0, taken - bytes));
                    next.accept(value);
                });
    }

    /** Runs on the thread that has read the value, since any number of them may queue for the event loop. */
    private Arrival admit(@Nullable Value value, ToLongFunction<@Nullable Value> needed, long taken) {
        long length = value == null ? 0 : value.bytes().length;
        if (length <= Math.max(taken, MemoryBudget.UNCOUNTED)) {
            return new Arrival(value, 0, 0);
        }
        long bytes = Math.max(length, needed.applyAsLong(value));
        return budget.hasSpare(bytes) && budget.tryReserve(bytes)
                ? new Arrival(value, bytes, 0)
                : new Arrival(null, 0, bytes);
    }
}
