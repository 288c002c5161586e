package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.ObjLongConsumer;
import java.util.function.ToLongFunction;

/**
 * Reads the pages of a list when there is memory for whatever they may have, and holds as much of it as they take.
 * Where there is too little for a long page, a short one is read.
 */
public final class PageReader {

    /** So many keys, or else one with its value, need no more than {@link #FEW_MEMORY}. */
    private static final int FEW = 16;

    private static final long FEW_MEMORY = 5L << 19;

    /** The most that the keys of a page take as they are read: it ends after 3 MiB and one more key. */
    private static final long KEYS_MEMORY = 4L << 20;

    /** Likewise with values, as read and as sent. */
    private static final long VALUES_MEMORY = 10L << 20;

    /** What a key takes however short it is. */
    private static final int OVERHEAD = 200;

    private final MemoryQueue memory;
    private final ToLongFunction<Item> sent;

    /**
     * Creates it.
     *
     * @param sent how many bytes a key takes with its value until it is sent
     */
    public PageReader(MemoryQueue memory, ToLongFunction<Item> sent) {
        this.memory = memory;
        this.sent = sent;
    }

    /**
     * Reads a page.
     *
     * @param limit how many keys are wanted
     * @param list reads up to so many
     * @param next goes on with the page, and how many bytes it holds of the request's memory
     */
    public void read(
            Exchange exchange,
            int limit,
            boolean values,
            IntFunction<CompletableFuture<Page>> list,
            ObjLongConsumer<Page> next) {
        long most = values ? VALUES_MEMORY : Math.min(KEYS_MEMORY, limit * (long) (OVERHEAD + Key.MAX_LENGTH));
        boolean hasSpace = exchange.memory().take(most);
        exchange.memory().give(hasSpace ? most : 0);
        long taken = hasSpace ? most : Math.min(most, FEW_MEMORY);
        int count = hasSpace ? limit : Math.min(limit, values ? 1 : FEW);
        memory.await(exchange, taken, () -> {
            exchange.requirePermission(); // a list may take hours
            exchange.then(list.apply(count), page -> {
                long held =
                        Math.min(taken, page.items().stream().mapToLong(sent).sum());
                exchange.memory().give(taken - held); // a client that reads no further holds no more than it has to
                next.accept(page, held);
            });
        });
    }
}
