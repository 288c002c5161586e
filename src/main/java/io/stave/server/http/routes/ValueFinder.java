package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.Value;
import io.stave.server.util.Memory;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Reads values that are to be sent, if there is memory for them. How long one is shows only when it was read; but
 * whoever asks for long ones as a rule goes on to do so. His next one is read when there is memory for as much again,
 * for reading it in vain takes memory too, and the time of all others.
 */
public final class ValueFinder {

    private final MemoryQueue memory;

    public ValueFinder(MemoryQueue memory) {
        this.memory = memory;
    }

    /**
     * Finds a value.
     *
     * @param read asks the service for it
     * @param needed how much memory its answer takes
     * @param next gets the value when this memory is taken
     */
    public void find(
            Exchange exchange,
            Supplier<CompletableFuture<@Nullable Value>> read,
            ToLongFunction<@Nullable Value> needed,
            Consumer<@Nullable Value> next) {
        long expected = exchange.client().expected();
        if (expected <= Memory.SMALL) {
            read(exchange, read, needed, next, 0);
        } else {
            exchange.client().expect(0); // if it has to wait for too long, the next one need not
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
            if (bytes > taken && !exchange.memory().take(bytes - taken)) {
                // Without the value, which is read again when there is memory for it.
                memory.await(exchange, bytes - taken, () -> read(exchange, read, needed, next, bytes));
                return;
            }
            exchange.memory().give(Math.max(0, taken - bytes));
            next.accept(value);
        });
    }
}
