package io.stave.server.http.routes;

import io.stave.server.frontend.ServerContext;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestBody;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.http.exchange.ResponseJson;
import io.stave.server.http.routes.BatchOperations.Operation;
import io.stave.server.metrics.HotKeys;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.Value;
import io.vertx.core.http.HttpHeaders;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Handles multi-key requests: listings and batches. */
public final class MultiKeyHandler {

    private static final int DEFAULT_LIMIT = 1_000;
    private static final int MAX_LIMIT = 10_000;

    /** Worst-case JSON expansion of a key: six bytes per escaped byte. */
    private static final long JSON_FACTOR = 6;

    /** Fixed memory cost per key. */
    private static final int KEY_OVERHEAD = 100;

    private static final CharSequence IDEMPOTENCY_KEY = HttpHeaders.createOptimized("idempotency-key");

    private final ServerContext shared;
    private final MemoryQueue memory;
    private final PageReader pages;
    private final HotKeys.Sampler hotKeys;

    public MultiKeyHandler(ServerContext shared, MemoryQueue memory, HotKeys.Sampler hotKeys) {
        this.shared = shared;
        this.memory = memory;
        this.pages = new PageReader(memory, MultiKeyHandler::bytes);
        this.hotKeys = hotKeys;
    }

    /** Lists one page of keys in byte order. */
    public void list(Exchange exchange, Namespace namespace, Consistency consistency) {
        RequestTarget target = exchange.target();
        byte[] prefix = target.bytes("prefix");
        byte[] cursor = target.base64("cursor");
        KeyReadHandler.putLagHeader(exchange, shared.service(), consistency);
        byte[] first = prefix == null ? new byte[0] : prefix;
        if (!isTrue(target, "changes", false)) {
            list(exchange, namespace, first, cursor, consistency, null);
            return;
        }
        // Get the change cursor before reading any key, then list at a level that sees every write up to it.
        exchange.then(
                shared.service().changes(new Query(namespace, first, null, 1, 0)),
                present -> list(exchange, namespace, first, cursor, Consistency.QUORUM, present.cursor()));
    }

    private void list(
            Exchange exchange,
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] cursor,
            Consistency consistency,
            @Nullable String changes) {
        boolean values = isTrue(exchange.target(), "values", false);
        pages.read(
                exchange,
                limit(exchange.target()),
                values,
                limit -> shared.service().list(namespace, prefix, cursor, limit, values, consistency),
                (page, held) -> respond(exchange, values ? truncate(page, held) : page, held, changes));
    }

    private static long bytes(Item item) {
        Value value = item.value();
        return KEY_OVERHEAD
                + JSON_FACTOR * item.key().length
                + (value == null ? 0 : KEY_OVERHEAD + HashJson.memory(value, ValueJson.MEMORY_FACTOR));
    }

    /**
     * {@return the prefix of a page that fits the byte limit} If the first value does not fit, only its length is
     * included.
     */
    private static Page truncate(Page page, long max) {
        long bytes = 0;
        int count = 0;
        for (Item item : page.items()) {
            bytes += bytes(item);
            if (bytes > max) {
                break;
            }
            count++;
        }
        if (count == page.items().size()) {
            return page;
        }
        if (count > 0) {
            return new Page(
                    page.items().subList(0, count), page.items().get(count - 1).key());
        }
        Item first = page.items().get(0);
        Value value = first.value();
        return new Page(
                List.of(new Item(first.key(), value == null ? null : value.withoutBytes())),
                page.items().size() == 1 ? page.next() : first.key());
    }

    private static void respond(Exchange exchange, Page page, long held, @Nullable String changes) {
        long bytes = page.items().stream().mapToLong(MultiKeyHandler::bytes).sum();
        if (bytes > held && !exchange.memory().tryReserve(bytes - held)) {
            throw HttpException.busy("other requests are using the memory; try again soon, or request fewer keys");
        }
        exchange.json(200, json -> {
            json.writeArrayFieldStart("keys");
            for (Item item : page.items()) {
                json.writeStartObject();
                ResponseJson.writeKey(json, item.key());
                Value value = item.value();
                if (value != null) {
                    ValueJson.write(json, value);
                    json.writeNumberField("version", value.version());
                    ValueJson.writeExpiry(json, value.expiry());
                }
                json.writeEndObject();
            }
            json.writeEndArray();
            if (page.next() != null) {
                json.writeStringField(
                        "cursor", Base64.getUrlEncoder().withoutPadding().encodeToString(page.next()));
            }
            if (changes != null) {
                json.writeStringField("changes", changes);
            }
        });
    }

    static int limit(RequestTarget target) {
        String limit = target.text("limit");
        if (limit == null) {
            return DEFAULT_LIMIT;
        }
        try {
            int number = Integer.parseInt(limit);
            if (number >= 1 && number <= MAX_LIMIT) {
                return number;
            }
        } catch (NumberFormatException e) {
            // Rejected below.
        }
        throw HttpException.invalid("'limit' must be a number from 1 to " + MAX_LIMIT);
    }

    /** Executes a batch, atomically by default. */
    public void batch(Exchange exchange, Namespace namespace, Consistency consistency) {
        long length = exchange.contentLength();
        if (length > Value.CHUNK_LENGTH) {
            throw tooLong();
        }
        new RequestBody(exchange, memory, length, new RequestBody.Receiver() {
                    @Override
                    public void whole(byte[] bytes) {
                        execute(exchange, namespace, consistency, bytes);
                    }

                    @Override
                    public CompletableFuture<@Nullable Void> piece(byte[] bytes) {
                        throw tooLong();
                    }

                    @Override
                    public void end() {}
                })
                .receive();
    }

    private static HttpException tooLong() {
        return new HttpException(
                413,
                "BATCH_TOO_LONG",
                "batch exceeds " + Value.CHUNK_LENGTH + " bytes; split it, and put large values separately");
    }

    private void execute(Exchange exchange, Namespace namespace, Consistency consistency, byte[] body) {
        BatchOperations batch = BatchOperations.parse(namespace, body);
        batch.takeMemory(exchange);
        batch.operations().forEach(operation -> hotKeys.onRequest(namespace, operation.key()));
        String name = exchange.header(IDEMPOTENCY_KEY);
        if (!isTrue(exchange.target(), "atomic", true)) {
            if (name != null || !batch.requirements().isEmpty()) {
                throw HttpException.invalid("atomic=false cannot be combined with 'if' or an Idempotency-Key");
            }
            new NonAtomicBatch(shared.service(), batch.commands(), consistency)
                    .execute(exchange, results -> respond(exchange, batch, results, consistency));
            return;
        }
        Idempotency idempotency = name == null ? null : KeyWriteHandler.idempotency(namespace, name, "POST", body);
        ServiceTransaction transaction =
                new ServiceTransaction(batch.commands(), batch.requirements(), false, idempotency);
        exchange.callWithRetry(() -> shared.service().execute(transaction, consistency), outcome -> {
            if (!outcome.applied()) {
                throw batch.failed(outcome.failed());
            }
            respond(exchange, batch, outcome.results(), consistency);
        });
    }

    static boolean isTrue(RequestTarget target, String name, boolean otherwise) {
        String text = target.text(name);
        if (text != null && !text.equals("true") && !text.equals("false")) {
            throw HttpException.invalid("'" + name + "' must be true or false");
        }
        return text == null ? otherwise : text.equals("true");
    }

    private void respond(Exchange exchange, BatchOperations batch, List<Result> results, Consistency consistency) {
        exchange.json(200, json -> {
            json.writeNumberField("replicas", shared.service().replicas(consistency));
            json.writeArrayFieldStart("results");
            Iterator<Result> next = results.iterator();
            for (Operation operation : batch.operations()) {
                json.writeStartObject();
                ResponseJson.writeKey(json, operation.key().bytes());
                switch (operation.kind()) {
                    case PUT -> json.writeNumberField("version", next.next().version());
                    case DELETE -> {
                        Result result = next.next();
                        json.writeBooleanField("deleted", result.done());
                        if (result.done()) {
                            json.writeNumberField("tombstone_version", result.version());
                        }
                    }
                    case CHECK -> json.writeBooleanField("checked", true);
                }
                json.writeEndObject();
            }
            json.writeEndArray();
        });
    }
}
