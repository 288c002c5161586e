package io.stave.server.http.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.server.http.exchange.AnswerJson;
import io.stave.server.http.exchange.EventStream;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Value;
import io.stave.server.util.Shared;
import io.vertx.core.http.HttpHeaders;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/** Answers who waits for changes: once, or in a stream of events that ends with the connection. */
public final class ChangeFeed {

    private static final Duration LONGEST_WAIT = Duration.ofSeconds(60);

    /** An event comes at least so often, so that proxies do not take the connection for dead. */
    private static final Duration BETWEEN_EVENTS = Duration.ofSeconds(15);

    private static final CharSequence LAST_EVENT = HttpHeaders.createOptimized("last-event-id");

    /** What the JSON of a change takes beside the key. */
    private static final int CHANGE = 150;

    /** A key in JSON, at the worst: each byte may be written with six. */
    private static final long JSON_FACTOR = 6;

    private final Shared shared;
    private final MemoryQueue memory;
    private final ChangedValues changedValues;

    public ChangeFeed(Shared shared, MemoryQueue memory) {
        this.shared = shared;
        this.memory = memory;
        this.changedValues = new ChangedValues(shared, memory);
    }

    /** Answers with the changes behind a cursor, as soon as there are any. */
    public void answer(Exchange exchange, Namespace namespace) {
        RequestTarget target = exchange.target();
        byte[] prefix = target.bytes("prefix");
        boolean events = EventStream.isRequested(exchange);
        String resumed = events ? exchange.header(LAST_EVENT) : null;
        boolean values = ManyKeys.isTrue(target, "values", false);
        Query query = new Query(
                namespace,
                prefix == null ? new byte[0] : prefix,
                resumed == null ? target.text("after") : resumed,
                ManyKeys.limit(target),
                events ? 0 : wait(target.text("wait")).toMillis());
        if (!events) {
            CompletableFuture<ChangedKeys> asked = ask(exchange, query, values, (changed, bytes) -> {
                exchange.response().putHeader(ValueReader.LAG, Long.toString(changed.lagMillis()));
                exchange.json(200, json -> write(json, changed));
            });
            exchange.atEnd(() -> asked.cancel(false)); // a client who has gone waits for nothing
            return;
        }
        var unused = ask(exchange, query, values, (first, bytes) -> {
            EventStream.begin(exchange);
            send(exchange, query, values, first, bytes);
        });
    }

    private static Duration wait(@Nullable String text) {
        if (text == null) {
            return Duration.ZERO;
        }
        long millis = ValueWriter.duration("wait", text).toMillis();
        return Duration.ofMillis(Math.min(millis, LONGEST_WAIT.toMillis()));
    }

    /**
     * Asks the service, and goes on with the answer if the client is still there; a failure is the answer.
     *
     * @param values whether those of the changed keys are wanted too: they are read when there is nothing to wait for
     * @param next gets what has changed, and how many bytes of the request's memory it holds until it was sent
     */
    public CompletableFuture<ChangedKeys> ask(
            Exchange exchange, Query query, boolean values, ObjLongConsumer<ChangedKeys> next) {
        String after = query.after();
        boolean reads = values && after != null;
        CompletableFuture<ChangedKeys> answer = values && after != null && query.waitMillis() == 0
                ? CompletableFuture.completedFuture(new ChangedKeys(List.of(), after, true))
                : shared.service().changes(query);
        exchange.then(answer.handle((changed, failure) -> failure), failure -> {
            if (exchange.isGone()) {
                return;
            }
            if (failure != null) {
                exchange.fail(explain(failure));
                return;
            }
            exchange.requirePermission(); // it may have waited for long
            ChangedKeys changed = answer.join();
            if (reads) { // also if the time is over: there may be what was not forced yet
                changedValues.read(exchange, query, next);
                return;
            }
            long bytes = bytes(changed);
            if (exchange.memory().take(bytes)) {
                next.accept(changed, bytes);
            } else { // Many are woken together. Who waits for memory holds none, and asks again.
                memory.await(exchange, bytes, () -> {
                    exchange.memory().give(bytes);
                    var unused = ask(exchange, query, values, next);
                });
            }
        });
        return answer;
    }

    /** {@return what to tell a client whose question was not answered} */
    static Throwable explain(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        return cause instanceof IllegalArgumentException
                ? HttpException.invalid("'after' is the cursor of an earlier answer: " + cause.getMessage())
                : cause;
    }

    /** {@return the memory that an answer takes until it is sent} */
    static long bytes(ChangedKeys changed) {
        long bytes = 0;
        for (ChangedKey change : changed.changes()) {
            Value value = change.value();
            bytes += CHANGE + JSON_FACTOR * change.key().length;
            bytes += value == null ? 0 : ValueJson.MEMORY_FACTOR * value.bytes().length;
        }
        return bytes;
    }

    /** Returns what to ask for behind an answer, where the client goes on listening. */
    public static Query next(Query query, ChangedKeys changed) {
        return new Query(query.namespace(), query.prefix(), changed.cursor(), query.limit(), BETWEEN_EVENTS.toMillis());
    }

    /** Sends an event, and when the client has read it, waits for the next. */
    private void send(Exchange exchange, Query query, boolean values, ChangedKeys changed, long bytes) {
        String json = new String(AnswerJson.write(fields -> write(fields, changed)), StandardCharsets.UTF_8);
        String event = "id: " + changed.cursor() + "\ndata: " + json + "\n"; // the JSON ends with a line end
        exchange.response().write(event).onComplete(sent -> {
            if (sent.failed() || exchange.isGone()) {
                exchange.end();
                return;
            }
            exchange.memory().give(bytes);
            if (shared.stopping().get()) {
                exchange.finish(new byte[0]);
                return;
            }
            Query next = next(query, changed);
            exchange.attempt(() -> {
                var unused = ask(exchange, next, values, (more, held) -> send(exchange, next, values, more, held));
            });
        });
    }

    private static void write(JsonGenerator json, ChangedKeys changed) throws IOException {
        json.writeArrayFieldStart("changes");
        for (ChangedKey change : changed.changes()) {
            json.writeStartObject();
            AnswerJson.writeKey(json, change.key());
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
