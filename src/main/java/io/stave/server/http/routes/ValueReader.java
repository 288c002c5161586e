package io.stave.server.http.routes;

import io.stave.server.http.exchange.AnswerJson;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.Value;
import io.stave.server.util.Shared;
import io.vertx.core.Future;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerResponse;
import java.time.Instant;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Answers {@code GET} and {@code HEAD} of a key. */
public final class ValueReader {

    private static final CharSequence RANGE = HttpHeaders.createOptimized("range");
    private static final CharSequence EXPIRES = HttpHeaders.createOptimized("stave-expires");
    static final CharSequence LAG = HttpHeaders.createOptimized("stave-lag");
    private static final CharSequence NOSNIFF_NAME = HttpHeaders.createOptimized("x-content-type-options");
    private static final CharSequence NOSNIFF = HttpHeaders.createOptimized("nosniff");
    private static final CharSequence POLICY = HttpHeaders.createOptimized("content-security-policy");
    private static final CharSequence SANDBOX = HttpHeaders.createOptimized("sandbox");
    private static final CharSequence BYTES = HttpHeaders.createOptimized("bytes");
    private static final CharSequence OCTETS = HttpHeaders.createOptimized("application/octet-stream");

    /** Bytes of a long value that are read together, if there is memory. */
    private static final int PIECE = 256 << 10;

    /** Likewise if there is not. */
    private static final int SMALL_PIECE = 32 << 10;

    /** The collector gives large arrays up to twice the space. */
    private static final long BYTES_FACTOR = 2;

    private final Shared shared;
    private final MemoryQueue memory;
    private final ValueFinder finder;

    public ValueReader(Shared shared, MemoryQueue memory) {
        this.shared = shared;
        this.memory = memory;
        this.finder = new ValueFinder(memory);
    }

    /**
     * Answers.
     *
     * @param shape what the client wants
     */
    public void read(Exchange exchange, Key key, Consistency consistency, Shape shape) {
        Supplier<CompletableFuture<@Nullable Value>> read = () -> {
            tellLag(exchange, shared.service(), consistency);
            return shared.service().get(key, consistency);
        };
        long factor = exchange.isHead() ? 0 : shape == Shape.JSON ? ValueJson.MEMORY_FACTOR : BYTES_FACTOR;
        finder.find(exchange, read, value -> value == null ? 0 : HashJson.memory(value, factor), value -> {
            if (value == null) {
                shared.requests().read(false);
                throw new HttpException(404, "KEY_NOT_FOUND", "there is no such key").about(key.bytes());
            }
            if (!Preconditions.mayRead(exchange, value)) {
                throw Preconditions.failed(key.bytes(), value);
            }
            shared.requests().read(true);
            if (value.version() > 0) { // else this node has taken it, and the cluster does not have it yet
                exchange.response()
                        .putHeader(HttpHeaders.ETAG, Preconditions.tag(value.version(), shape))
                        .putHeader(HttpHeaders.VARY, shape.vary);
            }
            if (Preconditions.isKnown(exchange, value, shape)) {
                exchange.response().setStatusCode(304);
                exchange.count();
                exchange.finish(new byte[0]);
            } else if (shape == Shape.JSON) {
                sendJson(exchange, key, value);
            } else {
                sendBytes(exchange, HashJson.shown(value), shape);
            }
        });
    }

    /** What one replica answers may be old, and the answer says how much. To be called before the read. */
    static void tellLag(Exchange exchange, KeyValueService service, Consistency consistency) {
        if (consistency == Consistency.ONE) {
            exchange.response().putHeader(LAG, Long.toString(service.lag()));
        }
    }

    private void sendJson(Exchange exchange, Key key, Value value) {
        if (value.isLong()) {
            throw new HttpException(
                            406,
                            "VALUE_TOO_LONG",
                            "the value has " + value.length() + " bytes, too many for JSON; say 'Accept: "
                                    + "application/octet-stream', or get it from /kv/")
                    .about(key.bytes());
        }
        exchange.json(200, json -> {
            AnswerJson.writeKey(json, key.bytes());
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

    private void sendBytes(Exchange exchange, Value value, Shape shape) {
        HttpServerResponse response = exchange.response();
        Representation representation = Representation.of(value);
        String type = representation.type();
        response.putHeader(HttpHeaders.ACCEPT_RANGES, BYTES).putHeader(NOSNIFF_NAME, NOSNIFF);
        if (type != null) {
            // What somebody has stored must not run as a page of this server, which could read everything.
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
        if (value.isLong()) {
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

    private static @Nullable ByteRange range(Exchange exchange, Value value, Shape shape) {
        String range = exchange.header(RANGE);
        return range != null && Preconditions.wantsPart(exchange, value, shape)
                ? ByteRange.of(range, value.length())
                : null;
    }

    /** Where the pieces of a long value go. */
    public interface Sink {

        /** Takes a piece; the future completes when it was sent. */
        Future<Void> write(byte[] piece);

        /** Takes the last one. */
        void finish(byte[] piece);
    }

    /** Sends a part of a long value, piece by piece. */
    public void transfer(Exchange exchange, Value value, ByteRange range, Sink sink) {
        new Transfer(exchange, value, range, sink).begin();
    }

    /** A long value on its way. If there is memory, the next piece is read while the last one is being sent. */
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
            this.ahead = exchange.memory().take(2 * PIECE);
            this.download = shared.service().open(value);
            exchange.atEnd(download::close);
        }

        void begin() {
            if (ahead) {
                exchange.then(next(), this::send);
            } else {
                memory.await(exchange, 2 * SMALL_PIECE, () -> exchange.then(next(), this::send));
            }
        }

        private CompletableFuture<byte[]> next() {
            return download.read(position, (int) Math.min(ahead ? PIECE : SMALL_PIECE, end - position));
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
