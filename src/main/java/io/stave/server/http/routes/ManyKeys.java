package io.stave.server.http.routes;

import io.stave.server.http.exchange.AnswerJson;
import io.stave.server.http.exchange.Body;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.http.routes.Operations.Operation;
import io.stave.server.metrics.HotKeys;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Idempotency;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.util.Shared;
import io.vertx.core.http.HttpHeaders;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Answers what is about more than one key: lists and batches. */
public final class ManyKeys {

    private static final int USUAL_LIMIT = 1_000;
    private static final int HIGHEST_LIMIT = 10_000;

    /** What the JSON of keys takes beside them, at the worst: each byte may be written with six. */
    private static final long JSON_FACTOR = 6;

    /** What a key takes however short it is. */
    private static final int KEY = 100;

    private static final CharSequence IDEMPOTENCY_KEY = HttpHeaders.createOptimized("idempotency-key");

    private final Shared shared;
    private final MemoryQueue memory;
    private final PageReader pages;
    private final HotKeys.Listener hotKeys;

    public ManyKeys(Shared shared, MemoryQueue memory, HotKeys.Listener hotKeys) {
        this.shared = shared;
        this.memory = memory;
        this.pages = new PageReader(memory, ManyKeys::bytes);
        this.hotKeys = hotKeys;
    }

    /** Lists keys in the order of their bytes, a page at a time. */
    public void list(Exchange exchange, Namespace namespace, Consistency consistency) {
        RequestTarget target = exchange.target();
        byte[] prefix = target.bytes("prefix");
        byte[] cursor = target.base64("cursor");
        ValueReader.tellLag(exchange, shared.service(), consistency);
        byte[] first = prefix == null ? new byte[0] : prefix;
        if (!isTrue(target, "changes", false)) {
            list(exchange, namespace, first, cursor, consistency, null);
            return;
        }
        // Before the first key is read, and at a level that sees all up to there.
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
                (page, held) -> answer(exchange, values ? fitting(page, held) : page, held, changes));
    }

    private static long bytes(Item item) {
        Value value = item.value();
        return KEY
                + JSON_FACTOR * item.key().length
                + (value == null ? 0 : KEY + HashJson.memory(value, ValueJson.MEMORY_FACTOR));
    }

    /**
     * {@return as much of a page as fits into so many bytes; if the first value does not, the answer has its length}
     */
    private static Page fitting(Page page, long most) {
        long bytes = 0;
        int count = 0;
        for (Item item : page.items()) {
            bytes += bytes(item);
            if (bytes > most) {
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

    private static void answer(Exchange exchange, Page page, long held, @Nullable String changes) {
        long bytes = page.items().stream().mapToLong(ManyKeys::bytes).sum();
        if (bytes > held && !exchange.memory().take(bytes - held)) {
            throw HttpException.busy("other requests need the memory; ask again soon, or for fewer keys");
        }
        exchange.json(200, json -> {
            json.writeArrayFieldStart("keys");
            for (Item item : page.items()) {
                json.writeStartObject();
                AnswerJson.writeKey(json, item.key());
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
            return USUAL_LIMIT;
        }
        try {
            int number = Integer.parseInt(limit);
            if (number >= 1 && number <= HIGHEST_LIMIT) {
                return number;
            }
        } catch (NumberFormatException e) {
            // The same answer.
        }
        throw HttpException.invalid("'limit' is a number from 1 to " + HIGHEST_LIMIT);
    }

    /** Carries out a batch: all of it or nothing. */
    public void batch(Exchange exchange, Namespace namespace, Consistency consistency) {
        long length = exchange.contentLength();
        if (length > Value.CHUNK_LENGTH) {
            throw tooLong();
        }
        new Body(exchange, memory, length, new Body.Receiver() {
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
                "a batch has at most " + Value.CHUNK_LENGTH + " bytes; send several, and long values by themselves");
    }

    private void execute(Exchange exchange, Namespace namespace, Consistency consistency, byte[] body) {
        Operations batch = Operations.parse(namespace, body);
        batch.takeMemory(exchange);
        batch.operations().forEach(operation -> hotKeys.asked(namespace, operation.key()));
        String name = exchange.header(IDEMPOTENCY_KEY);
        if (!isTrue(exchange.target(), "atomic", true)) {
            if (name != null || !batch.requirements().isEmpty()) {
                throw HttpException.invalid("with atomic=false there is neither an 'if' nor an Idempotency-Key");
            }
            exchange.ask(
                    () -> executeEach(shared.service(), batch.commands(), consistency),
                    results -> answer(exchange, batch, results, consistency));
            return;
        }
        Idempotency idempotency = name == null ? null : ValueWriter.idempotency(namespace, name, "POST", body);
        Transaction transaction = new Transaction(batch.commands(), batch.requirements(), false, idempotency);
        exchange.ask(() -> shared.service().execute(transaction, consistency), outcome -> {
            if (!outcome.applied()) {
                throw batch.failed(outcome.failed());
            }
            answer(exchange, batch, outcome.results(), consistency);
        });
    }

    static boolean isTrue(RequestTarget target, String name, boolean otherwise) {
        String text = target.text(name);
        if (text != null && !text.equals("true") && !text.equals("false")) {
            throw HttpException.invalid("'" + name + "' is true or false");
        }
        return text == null ? otherwise : text.equals("true");
    }

    /**
     * Carries out each command by itself: they may lie in different shards, and some may fail. None is handed off, for
     * the answer has no place to say so.
     */
    public static CompletableFuture<List<Result>> executeEach(
            KeyValueService service, List<Command> commands, Consistency consistency) {
        Consistency level = consistency == Consistency.ONE ? Consistency.QUORUM : consistency;
        List<CompletableFuture<Outcome>> outcomes = commands.stream()
                .map(command -> service.execute(Transaction.of(command), level))
                .toList();
        return CompletableFuture.allOf(outcomes.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> outcomes.stream()
                        .map(outcome -> outcome.join().result())
                        .toList())
                .exceptionallyCompose(failure -> CompletableFuture.failedFuture(inPart(failure)));
    }

    /** A refusal says that nothing was written, which is true of its own command alone. */
    private static Throwable inPart(Throwable failure) {
        return ServiceException.cause(failure) instanceof ServiceException refusal
                ? new ServiceException(
                        refusal.reason(),
                        "other operations may have taken effect, but for one: " + refusal.getMessage(),
                        refusal)
                : failure;
    }

    private void answer(Exchange exchange, Operations batch, List<Result> results, Consistency consistency) {
        exchange.json(200, json -> {
            json.writeNumberField("replicas", shared.service().replicas(consistency));
            json.writeArrayFieldStart("results");
            Iterator<Result> next = results.iterator();
            for (Operation operation : batch.operations()) {
                json.writeStartObject();
                AnswerJson.writeKey(json, operation.key().bytes());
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
