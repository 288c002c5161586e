package io.stave.server.http.routes;

import io.stave.server.frontend.ServerContext;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.ResponseJson;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import io.vertx.core.Future;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerResponse;
import java.time.Instant;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Handles {@code GET} and {@code HEAD} requests for a key. */
public final class KeyReadHandler {

    private static final CharSequence RANGE = HttpHeaders.createOptimized("range");
    private static final CharSequence EXPIRES = HttpHeaders.createOptimized("stave-expires");
    static final CharSequence LAG = HttpHeaders.createOptimized("stave-lag");
    private static final CharSequence NOSNIFF_NAME = HttpHeaders.createOptimized("x-content-type-options");
    private static final CharSequence NOSNIFF = HttpHeaders.createOptimized("nosniff");
    private static final CharSequence POLICY = HttpHeaders.createOptimized("content-security-policy");
    private static final CharSequence SANDBOX = HttpHeaders.createOptimized("sandbox");
    private static final CharSequence BYTES = HttpHeaders.createOptimized("bytes");
    private static final CharSequence OCTETS = HttpHeaders.createOptimized("application/octet-stream");

    /** Read size for a chunked value. */
    private static final int CHUNK_BYTES = 256 << 10;

    /** Read size when memory is scarce. */
    private static final int SMALL_CHUNK_BYTES = 32 << 10;

    /** The garbage collector may double the size of large arrays. */
    private static final long BYTES_FACTOR = 2;

    private final ServerContext shared;
    private final MemoryQueue memory;
    private final ValueFinder finder;

    public KeyReadHandler(ServerContext shared, MemoryQueue memory) {
        this.shared = shared;
        this.memory = memory;
        this.finder = new ValueFinder(shared.memory(), memory);
    }

    /** Responds with the value in the given format. */
    public void read(Exchange exchange, NamespacedKey key, Consistency consistency, ResponseFormat shape) {
        Supplier<CompletableFuture<@Nullable Value>> read = () -> {
            putLagHeader(exchange, shared.service(), consistency);
            return shared.service().get(key, consistency);
        };
        long factor = exchange.isHead() ? 0 : shape == ResponseFormat.JSON ? ValueJson.MEMORY_FACTOR : BYTES_FACTOR;
        finder.find(exchange, read, value -> value == null ? 0 : HashJson.memory(value, factor), value -> {
            if (value == null) {
                shared.requests().read(false);
                throw new HttpException(404, "KEY_NOT_FOUND", "there is no such key").about(key.bytes());
            }
            if (!Preconditions.mayRead(exchange, value)) {
                throw Preconditions.failed(key.bytes(), value);
            }
            shared.requests().read(true);
            if (value.version() > 0) { // 0: a hand-off that this node has accepted but the cluster has not applied
                exchange.response()
                        .putHeader(HttpHeaders.ETAG, Preconditions.tag(value.version(), shape))
                        .putHeader(HttpHeaders.VARY, shape.vary);
            }
            if (Preconditions.isNotModified(exchange, value, shape)) {
                exchange.response().setStatusCode(304);
                exchange.count();
                exchange.finish(new byte[0]);
            } else if (shape == ResponseFormat.JSON) {
                sendJson(exchange, key, value);
            } else {
                sendBytes(exchange, HashJson.render(value), shape);
            }
        });
    }

    /** Reports how stale a single-replica read may be. Call before the read. */
    static void putLagHeader(Exchange exchange, KeyValueService service, Consistency consistency) {
        if (consistency == Consistency.ONE) {
            exchange.response().putHeader(LAG, Long.toString(service.lag()));
        }
    }

    private void sendJson(Exchange exchange, NamespacedKey key, Value value) {
        if (value.isChunked()) {
            throw new HttpException(
                            406,
                            "VALUE_TOO_LONG",
                            "the value has " + value.length() + " bytes, too large for JSON; send 'Accept: "
                                    + "application/octet-stream', or get it from /kv/")
                    .about(key.bytes());
        }
        exchange.json(200, json -> {
            ResponseJson.writeKey(json, key.bytes());
            ValueJson.write(json, value);
            json.writeNumberField("version", value.version());
            if (value.expiry() == Value.NEVER) {
                json.writeNullField("ttl");
            } else {
                json.writeNumberField(
                        "ttl", Math.max(0, (value.expiry() - shared.service().now() + 999) / 1000));
                ValueJson.writeExpiry(json, value.expiry());
            }
        });
    }

    private void sendBytes(Exchange exchange, Value value, ResponseFormat shape) {
        HttpServerResponse response = exchange.response();
        Representation representation = Representation.of(value);
        String type = representation.type();
        response.putHeader(HttpHeaders.ACCEPT_RANGES, BYTES).putHeader(NOSNIFF_NAME, NOSNIFF);
        if (type != null) {
            // Stored content must not run with this server's origin, where it could read everything.
            response.putHeader(POLICY, SANDBOX);
        }
        if (value.expiry() != Value.NEVER) {
            response.putHeader(EXPIRES, Instant.ofEpochMilli(value.expiry()).toString());
        }
        response.putHeader(HttpHeaders.CONTENT_TYPE, type == null ? OCTETS : type);
        if (representation.encoding() != null) {
            response.putHeader(HttpHeaders.CONTENT_ENCODING, representation.encoding());
        }
        long length = value.length();
        if (exchange.isHead()) {
            response.putHeader(HttpHeaders.CONTENT_LENGTH, Long.toString(length));
            exchange.count();
            exchange.finish(new byte[0]);
            return;
        }
        ByteRange range = range(exchange, value, shape);
        if (range != null) {
            response.setStatusCode(206)
                    .putHeader("content-range", "bytes " + range.from() + "-" + (range.to() - 1) + "/" + length);
        }
        exchange.count();
        if (value.isChunked()) {
            ByteRange part = range == null ? new ByteRange(0, length) : range;
            response.putHeader(HttpHeaders.CONTENT_LENGTH, Long.toString(part.length()));
            transfer(exchange, value, part, new Sink() {
                @Override
                public Future<Void> write(byte[] piece) {
                    return response.write(Exchange.buffer(piece));
                }

                @Override
                public void finish(byte[] piece) {
                    exchange.finish(piece);
                }
            });
        } else {
            exchange.finish(
                    range == null
                            ? value.bytes()
                            : Arrays.copyOfRange(value.bytes(), (int) range.from(), (int) range.to()));
        }
    }

    private static @Nullable ByteRange range(Exchange exchange, Value value, ResponseFormat shape) {
        String range = exchange.header(RANGE);
        return range != null && Preconditions.rangeApplies(exchange, value, shape)
                ? ByteRange.of(range, value.length())
                : null;
    }

    /** Receives the chunks of a value. */
    public interface Sink {

        /** Sends a chunk. The future completes when it has been written. */
        Future<Void> write(byte[] piece);

        /** Sends the last chunk. */
        void finish(byte[] piece);
    }

    /** Streams a range of a chunked value. */
    public void transfer(Exchange exchange, Value value, ByteRange range, Sink sink) {
        new Transfer(exchange, value, range, sink).begin();
    }

    /** A download in progress. Memory permitting, it reads the next chunk while the previous one is being sent. */
    private final class Transfer {
        private final Exchange exchange;
        private final Sink sink;
        private final Download download;
        private final long end;
        private final boolean ahead;
        private long position;

        Transfer(Exchange exchange, Value value, ByteRange range, Sink sink) {
            this.exchange = exchange;
            this.sink = sink;
            this.position = range.from();
            this.end = range.to();
            this.ahead = exchange.memory().tryReserve(2 * CHUNK_BYTES);
            this.download = shared.service().open(value);
            exchange.atEnd(download::close);
        }

        void begin() {
            if (ahead) {
                exchange.then(next(), this::send);
            } else {
                memory.await(exchange, 2 * SMALL_CHUNK_BYTES, () -> exchange.then(next(), this::send));
            }
        }

        private CompletableFuture<byte[]> next() {
            return download.read(position, (int) Math.min(ahead ? CHUNK_BYTES : SMALL_CHUNK_BYTES, end - position));
        }

        private void send(byte[] piece) {
            position += piece.length;
            if (position == end) {
                sink.finish(piece);
                return;
            }
            Future<Void> sent = sink.write(piece);
            CompletableFuture<byte[]> next = ahead ? next() : null;
            sent.onComplete(done -> {
                if (done.succeeded()) {
                    exchange.then(next == null ? next() : next, this::send);
                } else {
                    exchange.end();
                }
            });
        }
    }
}
