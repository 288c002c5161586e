package io.stave.server.http.grpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.routes.BatchOperations;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.http.HttpVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One gRPC call over HTTP/2. Request and response are sequences of messages, each with a five-byte prefix, and the
 * response ends with a status trailer.
 */
public final class GrpcCall {

    /** Consumes the client's messages. */
    interface Receiver<T> {

        /** Receives a message. The next one is delivered when the future completes. */
        CompletableFuture<? extends @Nullable Object> message(T message);

        /** Called after the last message. */
        void end();
    }

    private static final CharSequence TYPE = HttpHeaders.createOptimized("application/grpc");
    private static final String PROTO_TYPE = TYPE + "+proto";

    /** The compression flag and the message length. */
    private static final int PREFIX_LENGTH = 1 + Integer.BYTES;

    /** The largest unchunked value plus its metadata. */
    private static final int MAX_MESSAGE_BYTES = Value.CHUNK_LENGTH + (128 << 10);

    /** The operations of a batch, plus headroom for its other fields, present and future. */
    private static final int MAX_FIELDS = BatchOperations.MAX_OPERATIONS + 100;

    private static final int MIN_FIELD_BYTES = 2;

    /** A message is held both raw and parsed, and the garbage collector may double each. */
    private static final long MEMORY_FACTOR = 4;

    private static final CompletableFuture<@Nullable Void> DONE = CompletableFuture.completedFuture(null);

    private final Exchange exchange;
    private final MemoryQueue memory;
    private final HttpServerResponse response;
    private final byte[] prefix = new byte[PREFIX_LENGTH];

    /** The buffer being filled: the prefix or a message. */
    private byte[] part = prefix;

    private int filled;
    private long memoryTaken;
    private boolean held;
    private boolean counted;
    private boolean ended;

    GrpcCall(Exchange exchange, MemoryQueue memory) {
        this.exchange = exchange;
        this.memory = memory;
        this.response = exchange.response();
        exchange.setErrorHandler(this::refuse);
        response.closeHandler(closed -> exchange.end())
                .putHeader(HttpHeaders.CONTENT_TYPE, TYPE)
                .exceptionHandler(reset -> exchange.end());
    }

    /** {@return whether the request is a gRPC call} */
    public static boolean isCall(HttpServerRequest request) {
        if (request.version() != HttpVersion.HTTP_2 || !HttpMethod.POST.equals(request.method())) {
            return false;
        }
        String type = request.headers().get(HttpHeaders.CONTENT_TYPE);
        return type != null && (TYPE.toString().equals(type) || type.equals(PROTO_TYPE));
    }

    Exchange exchange() {
        return exchange;
    }

    // Receiving.

    /** Receives the single message of a unary request. */
    <T extends Message> void receive(Parser<T> parser, Consumer<T> next) {
        receive(parser, new Receiver<>() {
            private @Nullable T only;

            @Override
            public CompletableFuture<?> message(T message) {
                if (only != null) {
                    throw HttpException.invalid("this method accepts only one message");
                }
                only = message;
                return DONE;
            }

            @Override
            public void end() {
                T message = only;
                if (message == null) {
                    throw HttpException.invalid("this method requires a message");
                }
                only = null;
                next.accept(message);
            }
        });
    }

    /** Delivers the client's messages to the receiver in order. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    <T extends Message> void receive(Parser<T> parser, Receiver<T> receiver) {
        exchange.receive(data -> exchange.attempt(() -> add(data, 0, parser, receiver)), end -> {
            exchange.received();
            exchange.attempt(() -> {
                if (part != prefix || filled > 0) {
                    throw HttpException.invalid("the last message is truncated");
                }
                if (!ended) {
                    receiver.end();
                }
            });
        });
    }

    private <T extends Message> void add(Buffer data, int start, Parser<T> parser, Receiver<T> receiver) {
        int from = start;
        while (from < data.length() && !ended) {
            int count = Math.min(part.length - filled, data.length() - from);
            data.getBytes(from, from + count, part, filled);
            filled += count;
            from += count;
            if (filled < part.length) {
                return;
            }
            int rest = from;
            Runnable next = () -> {
                exchange.memory().free(data.length());
                add(data, rest, parser, receiver);
            };
            if (!take(parser, receiver, next)) {
                if (!exchange.memory().tryReserve(data.length())) {
                    throw MemoryQueue.outOfMemory(); // the following messages must stay buffered
                }
                return;
            }
        }
    }

    /**
     * Processes the completed prefix or message.
     *
     * @param rest runs later if this returns false
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    private <T extends Message> boolean take(Parser<T> parser, Receiver<T> receiver, Runnable rest) {
        byte[] full = part;
        filled = 0;
        if (full == prefix) {
            int length = length();
            long needed = MEMORY_FACTOR * length - memoryTaken;
            if (needed > 0 && exchange.memory().tryReserve(needed)) {
                memoryTaken += needed;
            } else if (needed > 0) {
                hold();
                reserve(needed, () -> {
                    part = new byte[length];
                    proceed(rest);
                });
                return false;
            }
            full = new byte[length];
            if (length > 0) {
                part = full;
                return true;
            }
        }
        part = prefix;
        CompletableFuture<? extends @Nullable Object> taken = receiver.message(parse(full, parser));
        if (taken.isDone() && !taken.isCompletedExceptionally()) {
            return true;
        }
        hold();
        exchange.then(taken, nothing -> proceed(rest));
        return false;
    }

    private void hold() {
        held = true;
        exchange.pause();
    }

    private void proceed(Runnable rest) {
        held = false;
        rest.run();
        if (!held && !ended) {
            exchange.resume();
        }
    }

    /** Reserves additional memory for the rest of the call, then runs {@code next}. */
    void reserve(long bytes, Runnable next) {
        memory.await(exchange, bytes, () -> {
            memoryTaken += bytes;
            next.run();
        });
    }

    private int length() {
        int length = ByteBuffer.wrap(prefix).getInt(1);
        if (prefix[0] != 0) {
            throw new HttpException(501, "INVALID_REQUEST", "messages must not be compressed");
        }
        if (length < 0 || length > MAX_MESSAGE_BYTES) {
            throw new HttpException(
                    413,
                    "VALUE_TOO_LONG",
                    "message exceeds " + MAX_MESSAGE_BYTES
                            + " bytes; use Upload for large values, and split large batches");
        }
        return length;
    }

    static <T extends Message> T parse(byte[] bytes, Parser<T> parser) {
        try {
            requireFewFields(bytes);
            // Keys and values alias the message instead of being copied.
            CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
            in.enableAliasing(true);
            // Retained unknown fields can take a hundred times their encoded size.
            return DiscardUnknownFieldsParser.wrap(parser).parseFrom(in);
        } catch (IOException e) {
            throw HttpException.invalid("malformed message for this method: " + e.getMessage());
        }
    }

    /** Limits the field count before parsing: half a million empty operations fit into one message. */
    private static void requireFewFields(byte[] bytes) throws IOException {
        if (bytes.length / MIN_FIELD_BYTES <= MAX_FIELDS) {
            return;
        }
        CodedInputStream in = CodedInputStream.newInstance(bytes);
        int count = 0;
        for (int tag = in.readTag(); tag != 0 && in.skipField(tag); tag = in.readTag()) {
            count++;
            if (count > MAX_FIELDS) {
                throw BatchOperations.tooManyOperations();
            }
        }
    }

    // Responding.

    /** Sends a message. The future completes when it has been written. */
    Future<Void> write(MessageLite message) {
        count();
        return response.write(Exchange.buffer(framed(message)));
    }

    /** Sends the only message, and ends the call. */
    void respond(MessageLite message) {
        var unused = write(message);
        end();
    }

    private static byte[] framed(MessageLite message) {
        int length = message.getSerializedSize();
        byte[] bytes = new byte[PREFIX_LENGTH + length];
        int start = ByteBuffer.wrap(bytes).put((byte) 0).putInt(length).position();
        try {
            message.writeTo(CodedOutputStream.newInstance(bytes, start, length));
        } catch (IOException e) {
            throw new UncheckedIOException(e); // impossible for in-memory output
        }
        return bytes;
    }

    /** Ends the call with status OK. */
    void end() {
        end(0);
    }

    private void count() {
        if (!counted) {
            counted = true;
            exchange.count();
        }
    }

    private void end(int status) {
        count();
        ended = true;
        response.putTrailer("grpc-status", Integer.toString(status));
        response.end().onComplete(sent -> {
            if (!exchange.request().isEnded() && !response.closed()) {
                // The rest of the request is not needed. The client has its response, so reset with NO_ERROR.
                var unused = response.reset(0);
            }
            exchange.end();
        });
    }

    private void refuse(HttpException refusal) {
        if (ended || exchange.isGone()) {
            return;
        }
        response.putTrailer("grpc-message", escaped(String.valueOf(refusal.getMessage())))
                .putTrailer("stave-error", refusal.code());
        refusal.headers().forEach((name, value) -> {
            switch (name) {
                case "Retry-After" ->
                    // Clients with a retry policy honor this delay automatically.
                    response.putTrailer(
                            "grpc-retry-pushback-ms", Long.toString(TimeUnit.SECONDS.toMillis(Long.parseLong(value))));
                case "ETag" -> response.putTrailer("stave-version", value.replace("\"", ""));
                default -> {}
            }
        });
        end(status(refusal));
    }

    /** Maps an error to its {@code google.rpc.Code}. */
    private static int status(HttpException refusal) {
        return switch (refusal.status()) {
            case 401 -> 16; // UNAUTHENTICATED
            case 403, 421 -> 7; // PERMISSION_DENIED
            case 404 -> 5; // NOT_FOUND
            case 406, 422 -> 9; // FAILED_PRECONDITION
            case 408 -> 4; // DEADLINE_EXCEEDED
            // UNKNOWN, which clients do not retry automatically, or INVALID_ARGUMENT
            case 409 -> refusal.code().equals(Reason.OUTCOME_UNKNOWN.name()) ? 2 : 3;
            case 412 -> 10; // ABORTED, the code for a failed test-and-set
            case 410, 416 -> 11; // OUT_OF_RANGE
            case 429, 507 -> 8; // RESOURCE_EXHAUSTED
            case 500 -> refusal.code().equals(Reason.DAMAGED.name()) ? 15 : 13; // DATA_LOSS, INTERNAL
            case 501 -> 12; // UNIMPLEMENTED
            case 503 -> 14; // UNAVAILABLE
            default -> 3; // INVALID_ARGUMENT
        };
    }

    /** Percent-encodes everything but printable ASCII, for use in a trailer. */
    private static String escaped(String text) {
        StringBuilder escaped = new StringBuilder();
        for (byte octet : text.getBytes(StandardCharsets.UTF_8)) {
            if (octet >= ' ' && octet <= '~' && octet != '%') {
                escaped.append((char) octet);
            } else {
                escaped.append(String.format("%%%02X", octet));
            }
        }
        return escaped.toString();
    }
}
