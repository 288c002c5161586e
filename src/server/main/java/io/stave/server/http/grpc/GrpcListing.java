package io.stave.server.http.grpc;

import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.access.Grant.Right;
import io.stave.server.frontend.ServerContext;
import io.stave.server.grpc.v1.Entry;
import io.stave.server.grpc.v1.ListRequest;
import io.stave.server.grpc.v1.ListResponse;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.routes.HashJson;
import io.stave.server.http.routes.PageReader;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.Value;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/** Streams a key listing to a gRPC client page by page, as fast as the client reads. */
final class GrpcListing {

    /** Keys read per page. */
    private static final int PAGE_KEYS = 1_000;

    /** A message is closed once it exceeds this size. */
    private static final int MESSAGE_BYTES = 256 << 10;

    /** Keys and values are held twice: as read and as sent. */
    private static final long MEMORY_FACTOR = 2;

    /** Fixed memory cost per key. */
    private static final int OVERHEAD = 200;

    private final ServerContext shared;
    private final GrpcStore store;
    private final GrpcCall call;
    private final Exchange exchange;
    private final PageReader pages;
    private final Namespace namespace;
    private final ListRequest request;
    private final Consistency consistency;
    private long left;

    GrpcListing(ServerContext shared, GrpcStore store, GrpcCall call, MemoryQueue memory, ListRequest request) {
        this.shared = shared;
        this.store = store;
        this.call = call;
        this.exchange = call.exchange();
        this.pages = new PageReader(memory, GrpcListing::bytes);
        this.namespace = store.admit(call, Right.READ, request.getNamespace());
        this.request = request;
        this.consistency = GrpcMessages.consistency(request.getConsistency());
        this.left = request.getLimit() <= 0 ? Long.MAX_VALUE : request.getLimit();
    }

    void begin() {
        next(request.hasAfter() ? request.getAfter().toByteArray() : null);
    }

    private void next(byte @Nullable [] after) {
        long lag = store.lag(consistency);
        byte[] prefix = request.getPrefix().toByteArray();
        pages.read(
                exchange,
                (int) Math.min(left, PAGE_KEYS),
                request.getValues(),
                limit -> shared.service().list(namespace, prefix, after, limit, request.getValues(), consistency),
                (page, held) -> {
                    left -= page.items().size();
                    send(page, 0, lag, held);
                });
    }

    private static long bytes(Item item) {
        Value value = item.value();
        return OVERHEAD
                + MEMORY_FACTOR * item.key().length
                + (value == null ? 0 : HashJson.memory(value, MEMORY_FACTOR));
    }

    /** Sends a page starting at index {@code from}, as fast as the client reads. */
    private void send(Page page, int from, long lag, long taken) {
        ListResponse.Builder message = ListResponse.newBuilder().setLagMillis(lag);
        long bytes = 0;
        int next = from;
        while (next < page.items().size() && bytes <= MESSAGE_BYTES) {
            Entry entry = entry(page.items().get(next++));
            message.addEntries(entry);
            bytes += entry.getSerializedSize();
        }
        int rest = next;
        Future<Void> sent = message.getEntriesCount() == 0 ? Future.succeededFuture() : call.write(message.build());
        if (rest == page.items().size() && (left <= 0 || page.next() == null)) {
            call.end();
            return;
        }
        sent.onComplete(done -> {
            if (done.failed()) {
                exchange.end();
            } else if (rest < page.items().size()) {
                exchange.attempt(() -> send(page, rest, lag, taken));
            } else {
                exchange.memory().free(taken);
                exchange.attempt(() -> next(page.next()));
            }
        });
    }

    private Entry entry(Item item) {
        return item.value() == null
                ? Entry.newBuilder()
                        .setKey(UnsafeByteOperations.unsafeWrap(item.key()))
                        .build()
                : GrpcMessages.entry(item.key(), item.value(), !item.value().isChunked());
    }
}
