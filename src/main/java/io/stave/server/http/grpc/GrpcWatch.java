package io.stave.server.http.grpc;

import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.common.Grant.Right;
import io.stave.server.common.Shared;
import io.stave.server.grpc.v1.Change;
import io.stave.server.grpc.v1.WatchRequest;
import io.stave.server.grpc.v1.WatchResponse;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.routes.ChangeFeed;
import io.stave.service.ChangedKeys;
import io.stave.service.ChangedKeys.ChangedKey;
import io.stave.service.ChangedKeys.Query;
import io.stave.service.Value;

/** Changes on their way to a client of gRPC, as they come and as fast as it reads them. */
final class GrpcWatch {

    private static final int MOST = 1_000;

    private final Shared shared;
    private final GrpcStore store;
    private final GrpcCall call;
    private final Exchange exchange;
    private final ChangeFeed feed;
    private boolean values;

    GrpcWatch(Shared shared, GrpcStore store, GrpcCall call, MemoryQueue memory) {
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
                MOST,
                0));
    }

    private void ask(Query query) {
        var unused = feed.ask(exchange, query, values, (changed, bytes) -> send(query, changed, bytes));
    }

    private void send(Query query, ChangedKeys changed, long bytes) {
        WatchResponse.Builder message =
                WatchResponse.newBuilder().setCursor(changed.cursor()).setMore(changed.more());
        changed.changes().forEach(change -> message.addChanges(message(change)));
        call.write(message.build()).onComplete(sent -> {
            if (sent.failed() || exchange.isGone()) {
                exchange.end();
                return;
            }
            exchange.memory().give(bytes);
            if (shared.stopping().get()) {
                call.end();
            } else {
                exchange.attempt(() -> ask(ChangeFeed.next(query, changed)));
            }
        });
    }

    private static Change message(ChangedKey change) {
        Change.Builder message = Change.newBuilder()
                .setKey(UnsafeByteOperations.unsafeWrap(change.key()))
                .setVersion(change.version())
                .setDeleted(change.deleted());
        Value value = change.value();
        if (value != null) {
            message.setEntry(GrpcMessages.entry(new byte[0], value, !value.isLong()));
        }
        if (change.expiry() != Value.NEVER) {
            message.setExpires(GrpcMessages.timestamp(change.expiry()));
        }
        return message.build();
    }
}
