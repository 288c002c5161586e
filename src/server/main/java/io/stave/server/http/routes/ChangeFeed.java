package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.server.frontend.ServerContext;
import io.stave.server.http.exchange.EventStream;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.http.exchange.ResponseJson;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Value;
import io.vertx.core.http.HttpHeaders;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/** Serves the change feed, by long polling or as server-sent events. */
public final class ChangeFeed {

    private static final Duration MAX_WAIT = Duration.ofSeconds(60);

    /** The longest gap between events, so that proxies keep the connection open. */
    private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(15);

    private static final CharSequence LAST_EVENT = HttpHeaders.createOptimized("last-event-id");

    /** JSON size of a change, excluding the key. */
    private static final int CHANGE_OVERHEAD = 150;

    /** Worst-case JSON expansion of a key: six bytes per escaped byte. */
    private static final long JSON_FACTOR = 6;

    private final ServerContext shared;
    private final MemoryQueue memory;
    private final ChangedValues changedValues;

    public ChangeFeed(ServerContext shared, MemoryQueue memory) {
        this.shared = shared;
        this.memory = memory;
        this.changedValues = new ChangedValues(shared, memory);
    }

    /** Responds with the changes after a cursor as soon as there are any. */
    public void handle(Exchange exchange, Namespace namespace) {
        RequestTarget target = exchange.target();
        byte[] prefix = target.bytes("prefix");
        boolean events = EventStream.isRequested(exchange);
        String resumed = events ? exchange.header(LAST_EVENT) : null;
        boolean values = MultiKeyHandler.isTrue(target, "values", false);
        Query query = new Query(
                namespace,
                prefix == null ? new byte[0] : prefix,
                resumed == null ? target.text("after") : resumed,
                MultiKeyHandler.limit(target),
                events ? 0 : wait(target.text("wait")).toMillis());
        if (!events) {
            CompletableFuture<ChangedKeys> asked = poll(exchange, query, values, (changed, bytes) -> {
                exchange.response().putHeader(KeyReadHandler.LAG, Long.toString(changed.lagMillis()));
                exchange.json(200, json -> write(json, changed));
            });
            exchange.atEnd(() -> asked.cancel(false)); // stop waiting if the client disconnects
            return;
        }
        var unused = poll(exchange, query, values, (first, bytes) -> {
            EventStream.begin(exchange);
            send(exchange, query, values, first, bytes);
        });
    }

    private static Duration wait(@Nullable String text) {
        if (text == null) {
            return Duration.ZERO;
        }
        long millis = KeyWriteHandler.duration("wait", text).toMillis();
        return Duration.ofMillis(Math.min(millis, MAX_WAIT.toMillis()));
    }

    /**
     * Queries the service and continues if the client is still connected. A failure becomes the response.
     *
     * @param values whether to include values; they are read only after the wait is over
     * @param next receives the changes and the bytes of request memory reserved until they are sent
     */
    public CompletableFuture<ChangedKeys> poll(
            Exchange exchange, Query query, boolean values, ObjLongConsumer<ChangedKeys> next) {
        String after = query.after();
        boolean reads = values && after != null;
        CompletableFuture<ChangedKeys> future = values && after != null && query.waitMillis() == 0
                ? CompletableFuture.completedFuture(new ChangedKeys(List.of(), after, true))
                : shared.service().changes(query);
        exchange.then(future.handle((changed, failure) -> failure), failure -> {
            if (exchange.isGone()) {
                return;
            }
            if (query.waitMillis() > 0) {
                exchange.received(); // A wait that the client asked for is not latency.
            }
            if (failure != null) {
                exchange.fail(explain(failure));
                return;
            }
            exchange.requirePermission(); // the wait may have been long
            ChangedKeys changed = future.join();
            if (reads) { // even after a timeout: there may be writes that are not yet synced
                changedValues.read(exchange, query, next);
                return;
            }
            long bytes = bytes(changed);
            if (exchange.memory().tryReserve(bytes)) {
                next.accept(changed, bytes);
            } else { // Many watchers wake at once. Drop the result while waiting for memory, then query again.
                memory.await(exchange, bytes, () -> {
                    exchange.memory().free(bytes);
                    var unused = poll(exchange, query, values, next);
                });
            }
        });
        return future;
    }

    /** {@return the error to report to the client for a failed query} */
    static Throwable explain(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        return cause instanceof IllegalArgumentException
                ? HttpException.invalid("'after' must be the cursor of an earlier response: " + cause.getMessage())
                : cause;
    }

    /** {@return the memory that a response needs until it is sent} */
    static long bytes(ChangedKeys changed) {
        long bytes = 0;
        for (ChangedKey change : changed.changes()) {
            Value value = change.value();
            bytes += CHANGE_OVERHEAD + JSON_FACTOR * change.key().length;
            bytes += value == null ? 0 : ValueJson.MEMORY_FACTOR * value.bytes().length;
        }
        return bytes;
    }

    /** Returns the follow-up query for a streaming client. */
    public static Query next(Query query, ChangedKeys changed) {
        return new Query(
                query.namespace(), query.prefix(), changed.cursor(), query.limit(), HEARTBEAT_INTERVAL.toMillis());
    }

    /** Sends an event and, once it is written, waits for the next. */
    private void send(Exchange exchange, Query query, boolean values, ChangedKeys changed, long bytes) {
        String json = new String(ResponseJson.write(fields -> write(fields, changed)), StandardCharsets.UTF_8);
        String event = "id: " + changed.cursor() + "\ndata: " + json + "\n"; // the JSON ends with a newline
        exchange.response().write(event).onComplete(sent -> {
            if (sent.failed() || exchange.isGone()) {
                exchange.end();
                return;
            }
            exchange.memory().free(bytes);
            if (shared.stopping().get()) {
                exchange.finish(new byte[0]);
                return;
            }
            Query next = next(query, changed);
            exchange.attempt(() -> {
                var unused = poll(exchange, next, values, (more, held) -> send(exchange, next, values, more, held));
            });
        });
    }

    private static void write(JsonGenerator json, ChangedKeys changed) throws IOException {
        json.writeArrayFieldStart("changes");
        for (ChangedKey change : changed.changes()) {
            json.writeStartObject();
            ResponseJson.writeKey(json, change.key());
            json.writeNumberField("version", change.version());
            json.writeBooleanField("deleted", change.deleted());
            Value value = change.value();
            if (value != null) {
                ValueJson.write(json, value);
                if (value.version() != change.version()) {
                    json.writeNumberField("value_version", value.version());
                }
            }
            ValueJson.writeExpiry(json, value == null ? change.expiry() : value.expiry());
            json.writeEndObject();
        }
        json.writeEndArray();
        json.writeStringField("cursor", changed.cursor());
        json.writeBooleanField("more", changed.more());
        json.writeNumberField("lag_millis", changed.lagMillis());
    }
}
