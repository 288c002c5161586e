package io.stave.server.http.routes;

import io.stave.DiskRoom;
import io.stave.cli.common.Durations;
import io.stave.server.frontend.ServerContext;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestBody;
import io.stave.server.http.exchange.ResponseJson;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.Value;
import io.vertx.core.http.HttpHeaders;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Handles {@code PUT} and {@code DELETE} requests for a key. */
public final class KeyWriteHandler {

    private static final CharSequence IDEMPOTENCY_KEY = HttpHeaders.createOptimized("idempotency-key");
    private static final int MAX_IDEMPOTENCY_KEY = 255;
    private static final String FORM_URLENCODED = HttpHeaders.APPLICATION_X_WWW_FORM_URLENCODED.toString();
    private static final Duration MAX_TTL = Duration.ofDays(36_500);
    private static final int MAX_DIGITS = 10;

    private final ServerContext shared;
    private final MemoryQueue memory;

    public KeyWriteHandler(ServerContext shared, MemoryQueue memory) {
        this.shared = shared;
        this.memory = memory;
    }

    /** Stores the request body. For a small body, processing continues in {@link Put#whole}. */
    public void put(Exchange exchange, Namespace namespace, NamespacedKey key, Consistency consistency) {
        Put put = new Put(exchange, namespace, key, consistency);
        long length = exchange.contentLength();
        if (length <= Value.CHUNK_LENGTH) {
            new RequestBody(exchange, memory, length, put).receive();
            return;
        }
        // Fail early, before the client uploads a large body.
        put.rejectIdempotencyKey();
        refuseIfFull(key, length);
        if (put.condition == Condition.NONE) {
            new RequestBody(exchange, memory, length, put).receive();
            return;
        }
        exchange.pause();
        // The bytes are not charged to the request, so they must not queue for the event loop.
        CompletableFuture<@Nullable Value> current = shared.service()
                .get(key, Consistency.QUORUM)
                .<@Nullable Value>thenApply(found -> found == null ? null : found.withoutBytes());
        exchange.then(current, found -> {
            if (!Preconditions.mayWrite(exchange, found)) {
                throw Preconditions.failed(key.bytes(), found);
            }
            new RequestBody(exchange, memory, length, put).receive();
        });
    }

    /** Rejects a large value before its upload if the disk or the namespace quota has no room for it. */
    public void refuseIfFull(NamespacedKey key, long length) {
        shared.service().requireRoom(key, length);
        DiskRoom disk = shared.service().health().disk();
        if (disk != null && length > disk.spareBytes()) {
            throw new ServiceException(
                    Reason.DISK_FULL,
                    "the disk has no space for " + length + " bytes, only for " + disk.spareBytes()
                            + "; nothing was written");
        }
    }

    /** A put in progress. */
    private final class Put implements RequestBody.Receiver {
        private final Exchange exchange;
        private final Namespace namespace;
        private final NamespacedKey key;
        private final Consistency consistency;
        private final Condition condition;
        private final boolean isHash;
        private final @Nullable String contentType;
        private final @Nullable String ttl;
        private final @Nullable String idempotencyKey;
        private @Nullable Upload upload;

        Put(Exchange exchange, Namespace namespace, NamespacedKey key, Consistency consistency) {
            if (exchange.header(HttpHeaders.CONTENT_RANGE) != null) {
                throw HttpException.invalid("'Content-Range' is not supported: a value can only be put whole");
            }
            this.exchange = exchange;
            this.namespace = namespace;
            this.key = key;
            this.consistency = consistency;
            this.condition = Preconditions.ofWrite(exchange);
            this.isHash = HashJson.isHashType(exchange.target().text("type"));
            this.contentType = isHash ? null : contentType(exchange);
            this.ttl = exchange.target().text("ttl");
            long unused = expiry(ttl);
            this.idempotencyKey = exchange.header(IDEMPOTENCY_KEY);
        }

        void rejectIdempotencyKey() {
            if (idempotencyKey != null) {
                throw new HttpException(
                        413,
                        "VALUE_TOO_LONG",
                        "with an Idempotency-Key a value is limited to " + Value.CHUNK_LENGTH
                                + " bytes; put it with 'If-None-Match: *' or 'If-Match' instead");
            }
        }

        @Override
        public void whole(byte[] bytes) {
            Idempotency idempotency = idempotencyKey == null
                    ? null
                    : idempotency(
                            namespace,
                            idempotencyKey,
                            isHash ? "PUT hash" : "PUT",
                            key.bytes(),
                            bytes(ttl),
                            bytes(contentType),
                            bytes(Preconditions.text(exchange)),
                            bytes);
            Command put = new Command.Put(
                    key,
                    isHash ? HashJson.parse(bytes).bytes() : bytes,
                    null,
                    contentType,
                    expiry(ttl),
                    condition,
                    false,
                    isHash ? Value.Type.HASH : Value.Type.STRING);
            ServiceTransaction transaction = new ServiceTransaction(List.of(put), List.of(), false, idempotency);
            exchange.callWithRetry(
                    () -> shared.service().execute(transaction, consistency), outcome -> respond(outcome.result()));
        }

        @Override
        public CompletableFuture<@Nullable Void> piece(byte[] bytes) {
            if (isHash) {
                throw new HttpException(413, "VALUE_TOO_LONG", "a hash is limited to " + Value.CHUNK_LENGTH + " bytes");
            }
            if (upload == null) {
                rejectIdempotencyKey();
                Upload begun = shared.service().upload(key, consistency);
                exchange.atEnd(begun::close);
                upload = begun;
            }
            return upload.add(bytes);
        }

        @Override
        public void end() {
            long expiry = expiry(ttl);
            Upload whole = upload;
            if (whole != null) {
                exchange.callWithRetry(() -> whole.commit(contentType, expiry, condition), this::respond);
            }
        }

        private void respond(Result result) {
            if (result.status() == Result.Status.HANDED_OFF) {
                respondToHandOff(exchange, key, result);
                return;
            }
            if (!result.done()) {
                throw Preconditions.failed(key.bytes(), result.value());
            }
            exchange.response().putHeader(HttpHeaders.ETAG, Preconditions.tag(result.version()));
            exchange.json(200, json -> {
                ResponseJson.writeKey(json, key.bytes());
                json.writeNumberField("version", result.version());
                json.writeNumberField("replicas", shared.service().replicas(consistency));
                // For a retried request, this is the expiry of the original.
                if (result.number() != Value.NEVER) {
                    json.writeStringField(
                            "expires", Instant.ofEpochMilli(result.number()).toString());
                }
            });
        }
    }

    public void delete(Exchange exchange, Namespace namespace, NamespacedKey key, Consistency consistency) {
        Command delete = new Command.Delete(key, Preconditions.ofWrite(exchange), false);
        String idempotencyKey = exchange.header(IDEMPOTENCY_KEY);
        Idempotency idempotency = idempotencyKey == null
                ? null
                : idempotency(namespace, idempotencyKey, "DELETE", key.bytes(), bytes(Preconditions.text(exchange)));
        ServiceTransaction transaction = new ServiceTransaction(List.of(delete), List.of(), false, idempotency);
        exchange.callWithRetry(() -> shared.service().execute(transaction, consistency), outcome -> {
            Result result = outcome.result();
            if (result.status() == Result.Status.HANDED_OFF) {
                respondToHandOff(exchange, key, result);
                return;
            }
            if (result.status() == Result.Status.ABSENT) {
                throw new HttpException(404, "KEY_NOT_FOUND", "there is no such key").about(key.bytes());
            }
            if (!result.done()) {
                throw Preconditions.failed(key.bytes(), result.value());
            }
            exchange.json(200, json -> {
                ResponseJson.writeKey(json, key.bytes());
                json.writeBooleanField("deleted", true);
                json.writeNumberField("tombstone_version", result.version());
            });
        });
    }

    /** The write is durable on this node, but the cluster has not applied it yet. */
    private static void respondToHandOff(Exchange exchange, NamespacedKey key, Result result) {
        exchange.json(202, json -> {
            ResponseJson.writeKey(json, key.bytes());
            json.writeBooleanField("handed_off", true);
            json.writeNumberField("replicas", result.number());
        });
    }

    private static @Nullable String contentType(Exchange exchange) {
        String type = exchange.header(HttpHeaders.CONTENT_TYPE);
        // curl sends the form type by default, so it says nothing about the value.
        return Representation.encode(
                FORM_URLENCODED.equals(type) ? null : type, exchange.header(HttpHeaders.CONTENT_ENCODING));
    }

    /**
     * Parses a TTL: a number of seconds, or a duration like {@code 30s}, {@code 5m}, {@code 2h} or {@code 7d}.
     *
     * @return the expiry as encoded by {@link Command#in}, or {@link Value#NEVER} for null
     */
    static long expiry(@Nullable String ttl) {
        if (ttl == null) {
            return Value.NEVER;
        }
        try {
            boolean seconds = ttl.length() <= MAX_DIGITS && ttl.chars().allMatch(c -> c >= '0' && c <= '9');
            Duration life = seconds ? Duration.ofSeconds(Long.parseLong(ttl)) : Durations.parse(ttl);
            if (isTtl(life)) {
                return Command.in(life.toMillis());
            }
        } catch (IllegalArgumentException e) {
            // Rejected below.
        }
        throw HttpException.invalid("'ttl' must be in seconds, or like 30s, 5m, 2h or 7d, of at most "
                + MAX_TTL.toDays() + " days, not '" + ttl + "'");
    }

    /** Parses a number of seconds, or a duration like {@code 30s}. */
    static Duration duration(String name, String text) {
        try {
            boolean seconds = text.length() <= MAX_DIGITS && text.chars().allMatch(c -> c >= '0' && c <= '9');
            return seconds ? Duration.ofSeconds(Long.parseLong(text)) : Durations.parse(text);
        } catch (IllegalArgumentException e) {
            throw HttpException.invalid("'" + name + "' must be in seconds, or like 30s or 1m, not '" + text + "'");
        }
    }

    public static boolean isTtl(Duration life) {
        return life.toMillis() > 0 && life.compareTo(MAX_TTL) <= 0;
    }

    private static byte[] bytes(@Nullable String text) {
        return text == null ? new byte[0] : text.getBytes(StandardCharsets.UTF_8);
    }

    /** Fingerprints a request so that a retry is recognized. Each part is hashed with a length prefix. */
    public static Idempotency idempotency(Namespace namespace, String name, String method, byte[]... parts) {
        byte[] key = name.getBytes(StandardCharsets.UTF_8);
        if (key.length == 0 || key.length > MAX_IDEMPOTENCY_KEY) {
            throw HttpException.invalid("an Idempotency-Key must have 1 to " + MAX_IDEMPOTENCY_KEY + " characters");
        }
        try {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            digest.update(method.getBytes(StandardCharsets.US_ASCII));
            for (byte[] part : parts) {
                digest.update(
                        ByteBuffer.allocate(Integer.BYTES).putInt(part.length).array());
                digest.update(part);
            }
            return new Idempotency(namespace, key, digest.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e); // every JDK provides SHA-256
        }
    }
}
