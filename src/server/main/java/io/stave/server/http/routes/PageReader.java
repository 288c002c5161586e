package io.stave.server.http.routes;

import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.NamespacedKey;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.ObjLongConsumer;
import java.util.function.ToLongFunction;

/**
 * Reads the pages of a key listing within the memory budget. It reserves for the worst case, then releases what the
 * page does not need. When memory is scarce it reads a small page instead.
 */
public final class PageReader {

    /** This many keys, or one key with its value, fit into {@link #SMALL_PAGE_MEMORY}. */
    private static final int SMALL_PAGE_KEYS = 16;

    private static final long SMALL_PAGE_MEMORY = 5L << 19;

    /** Upper bound for reading a page of keys, which ends after 3 MiB plus one key. */
    private static final long KEYS_MEMORY = 4L << 20;

    /** Upper bound for reading and sending a page with values. */
    private static final long VALUES_MEMORY = 10L << 20;

    /** Fixed memory cost per key. */
    private static final int OVERHEAD = 200;

    private final MemoryQueue memory;
    private final ToLongFunction<Item> sent;

    /**
     * Creates the reader.
     *
     * @param sent the memory that an item needs until it is sent
     */
    public PageReader(MemoryQueue memory, ToLongFunction<Item> sent) {
        this.memory = memory;
        this.sent = sent;
    }

    /**
     * Reads a page.
     *
     * @param limit the number of keys requested
     * @param list reads up to the given number of keys
     * @param next receives the page and the bytes of request memory that it holds
     */
    public void read(
            Exchange exchange,
            int limit,
            boolean values,
            IntFunction<CompletableFuture<Page>> list,
            ObjLongConsumer<Page> next) {
        long max = values ? VALUES_MEMORY : Math.min(KEYS_MEMORY, limit * (long) (OVERHEAD + NamespacedKey.MAX_LENGTH));
        boolean hasSpace = exchange.memory().tryReserve(max);
        exchange.memory().free(hasSpace ? max : 0);
        long taken = hasSpace ? max : Math.min(max, SMALL_PAGE_MEMORY);
        int count = hasSpace ? limit : Math.min(limit, values ? 1 : SMALL_PAGE_KEYS);
        memory.await(exchange, taken, () -> {
            exchange.requirePermission(); // a listing may take hours
            exchange.then(list.apply(count), page -> {
                long held =
                        Math.min(taken, page.items().stream().mapToLong(sent).sum());
                exchange.memory().free(taken - held); // a stalled client holds only what its page needs
                next.accept(page, held);
            });
        });
    }
}
