package io.stave.server.http.grpc;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.access.Grant.Right;
import io.stave.server.frontend.ServerContext;
import io.stave.server.grpc.v1.Change;
import io.stave.server.grpc.v1.WatchRequest;
import io.stave.server.grpc.v1.WatchResponse;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.routes.ChangeFeed;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Streams changes to a gRPC client, as fast as it reads them. */
final class GrpcWatch {

    private static final int MAX_PAGE_CHANGES = 1_000;

    /** The default receive limit of gRPC clients. */
    private static final int MAX_MESSAGE_BYTES = 4 << 20;

    private final ServerContext shared;
    private final GrpcStore store;
    private final GrpcCall call;
    private final Exchange exchange;
    private final ChangeFeed feed;
    private boolean values;

    GrpcWatch(ServerContext shared, GrpcStore store, GrpcCall call, MemoryQueue memory) {
        this.shared = shared;
        this.store = store;
        this.call = call;
        this.exchange = call.exchange();
        this.feed = new ChangeFeed(shared, memory);
    }

    void begin(WatchRequest request) {
        values = request.getValues();
        ask(new Query(
                store.admit(call, Right.READ, request.getNamespace()),
                request.getPrefix().toByteArray(),
                request.getAfter().isEmpty() ? null : request.getAfter(),
                MAX_PAGE_CHANGES,
                0));
    }

    private void ask(Query query) {
        var unused = feed.poll(exchange, query, values, (changed, bytes) -> send(query, changed, bytes));
    }

    private void send(Query query, ChangedKeys changed, long bytes) {
        write(split(changed, query.after()).iterator(), () -> {
            exchange.memory().free(bytes);
            if (shared.stopping().get()) {
                // OK would tell the client that the stream is complete, and it would not reconnect.
                throw HttpException.unavailable("the server is stopping; watch again from the last cursor");
            }
            ask(ChangeFeed.next(query, changed));
        });
    }

    /** Writes one message at a time, so that a slow client holds at most one serialized copy. */
    private void write(Iterator<WatchResponse> messages, Runnable done) {
        call.write(messages.next()).onComplete(sent -> {
            if (sent.failed() || exchange.isGone()) {
                exchange.end();
            } else {
                exchange.attempt(messages.hasNext() ? () -> write(messages, done) : done);
            }
        });
    }

    /**
     * Splits a page into messages. Only the last one advances the cursor, so a client that resumes in between receives
     * the page again.
     *
     * @param after the cursor before the page; null for the first page, which has no changes
     */
    private static List<WatchResponse> split(ChangedKeys page, @Nullable String after) {
        String previous = after == null ? "" : after;
        WatchResponse partial = WatchResponse.newBuilder()
                .setCursor(previous)
                .setMore(true)
                .setLagMillis(page.lagMillis())
                .build();
        int overhead = partial.getSerializedSize()
                + CodedOutputStream.computeStringSize(WatchResponse.CURSOR_FIELD_NUMBER, page.cursor());
        List<WatchResponse> messages = new ArrayList<>();
        WatchResponse.Builder message = partial.toBuilder();
        int size = overhead;
        for (ChangedKey key : page.changes()) {
            Change change = message(key);
            int added = CodedOutputStream.computeMessageSize(WatchResponse.CHANGES_FIELD_NUMBER, change);
            if (size + added > MAX_MESSAGE_BYTES) {
                messages.add(message.build());
                message = partial.toBuilder();
                size = overhead;
            }
            message.addChanges(change);
            size += added;
        }
        messages.add(message.setCursor(page.cursor()).setMore(page.more()).build());
        return messages;
    }

    private static Change message(ChangedKey change) {
        Change.Builder message = Change.newBuilder()
                .setKey(UnsafeByteOperations.unsafeWrap(change.key()))
                .setVersion(change.version())
                .setDeleted(change.deleted());
        Value value = change.value();
        if (value != null) {
            message.setEntry(GrpcMessages.entry(new byte[0], value, !value.isChunked()));
        }
        if (change.expiry() != Value.NEVER) {
            message.setExpires(GrpcMessages.timestamp(change.expiry()));
        }
        return message.build();
    }
}
