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
import io.stave.server.http.routes.Operations;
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
 * A call of gRPC: a request over HTTP/2 whose body is messages, each behind five bytes. The answer is alike, and ends
 * with a status.
 */
public final class GrpcCall {

    /** What becomes of the messages of a client. */
    interface Receiver<T> {

        /** Takes a message; the next one comes when the future is complete. */
        CompletableFuture<? extends @Nullable Object> message(T message);

        /** There are no more. */
        void end();
    }

    private static final CharSequence TYPE = HttpHeaders.createOptimized("application/grpc");
    private static final String TYPE_WITH_FORM = TYPE + "+proto";

    /** Whether the message is compressed, and how long it is. */
    private static final int PREFIX_LENGTH = 1 + Integer.BYTES;

    /** A value that is kept whole, and everything that is said about it. */
    private static final int LONGEST_MESSAGE = Value.CHUNK_LENGTH + (128 << 10);

    /** The operations of a batch, and what else is said about it, or may be in later releases. */
    private static final int MOST_FIELDS = Operations.MOST_OPERATIONS + 100;

    private static final int SHORTEST_FIELD = 2;

    /** A message is there as it came, and once more as what is made of it; the collector may take twice the space. */
    private static final long MEMORY_FACTOR = 4;

    private static final CompletableFuture<@Nullable Void> TAKEN = CompletableFuture.completedFuture(null);

    private final Exchange exchange;
    private final MemoryQueue memory;
    private final HttpServerResponse response;
    private final byte[] prefix = new byte[PREFIX_LENGTH];

    /** What is being filled: the prefix, or a message. */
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
        exchange.refuseBy(this::refuse);
        response.closeHandler(closed -> exchange.end())
                .putHeader(HttpHeaders.CONTENT_TYPE, TYPE)
                .exceptionHandler(reset -> exchange.end());
    }

    /** {@return whether a request is a call} */
    public static boolean isCall(HttpServerRequest request) {
        if (request.version() != HttpVersion.HTTP_2 || request.method() != HttpMethod.POST) {
            return false;
        }
        String type = request.headers().get(HttpHeaders.CONTENT_TYPE);
        return type != null && (TYPE.toString().equals(type) || type.equals(TYPE_WITH_FORM));
    }

    Exchange exchange() {
        return exchange;
    }

    // The messages of the client.

    /** Goes on with the only message of the client. */
    <T extends Message> void receive(Parser<T> parser, Consumer<T> next) {
        receive(parser, new Receiver<>() {
            private @Nullable T only;

            @Override
            public CompletableFuture<?> message(T message) {
                if (only != null) {
                    throw HttpException.invalid("this method takes one message");
                }
                only = message;
                return TAKEN;
            }

            @Override
            public void end() {
                T message = only;
                if (message == null) {
                    throw HttpException.invalid("this method takes a message");
                }
                only = null;
                next.accept(message);
            }
        });
    }

    /** Has the messages of the client come to somebody, one after the other. */
    <T extends Message> void receive(Parser<T> parser, Receiver<T> receiver) {
        exchange.receive(data -> exchange.attempt(() -> add(data, 0, parser, receiver)), end -> {
            exchange.received();
            exchange.attempt(() -> {
                if (part != prefix || filled > 0) {
                    throw HttpException.invalid("the last message is not whole");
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
                exchange.memory().give(data.length());
                add(data, rest, parser, receiver);
            };
            if (!take(parser, receiver, next)) {
                if (!exchange.memory().take(data.length())) {
                    throw MemoryQueue.tooLittle(); // the messages behind this one have to wait
                }
                return;
            }
        }
    }

    /**
     * Does something with the part that is full.
     *
     * @param rest what to go on with later, if the result is false
     */
    private <T extends Message> boolean take(Parser<T> parser, Receiver<T> receiver, Runnable rest) {
        byte[] full = part;
        filled = 0;
        if (full == prefix) {
            int length = length();
            long needed = MEMORY_FACTOR * length - memoryTaken;
            if (needed > 0 && exchange.memory().take(needed)) {
                memoryTaken += needed;
            } else if (needed > 0) {
                hold();
                reserve(needed, () -> {
                    part = new byte[length];
                    goOn(rest);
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
        exchange.then(taken, nothing -> goOn(rest));
        return false;
    }

    private void hold() {
        held = true;
        exchange.pause();
    }

    private void goOn(Runnable rest) {
        held = false;
        rest.run();
        if (!held && !ended) {
            exchange.resume();
        }
    }

    /** Takes memory for the rest of the call, beside what it has, and then goes on. */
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
        if (length < 0 || length > LONGEST_MESSAGE) {
            throw new HttpException(
                    413,
                    "VALUE_TOO_LONG",
                    "a message has at most " + LONGEST_MESSAGE
                            + " bytes; longer values go through Upload, longer batches are to be sent in parts");
        }
        return length;
    }

    static <T extends Message> T parse(byte[] bytes, Parser<T> parser) {
        try {
            requireFewFields(bytes);
            // Keys and values are not copied, but refer to the message.
            CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
            in.enableAliasing(true);
            // Fields that this release does not know may take a hundred times their length.
            return DiscardUnknownFieldsParser.wrap(parser).parseFrom(in);
        } catch (IOException e) {
            throw HttpException.invalid("this is no message of this method: " + e.getMessage());
        }
    }

    /** Refuses half a million empty operations, which fit into a message, before there is an object for each. */
    private static void requireFewFields(byte[] bytes) throws IOException {
        if (bytes.length / SHORTEST_FIELD <= MOST_FIELDS) {
            return;
        }
        CodedInputStream in = CodedInputStream.newInstance(bytes);
        int count = 0;
        for (int tag = in.readTag(); tag != 0 && in.skipField(tag); tag = in.readTag()) {
            count++;
            if (count > MOST_FIELDS) {
                throw Operations.tooManyOperations();
            }
        }
    }

    // The answer.

    /** Sends a message; the future completes when it has left. */
    Future<Void> write(MessageLite message) {
        count();
        return response.write(Exchange.buffer(framed(message)));
    }

    /** Sends the only message, and ends the call. */
    void answer(MessageLite message) {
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
            throw new UncheckedIOException(e); // it writes into memory
        }
        return bytes;
    }

    /** Ends the call: everything was done. */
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
                // Nobody reads the rest. The client has its answer, and this is no error.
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
                    // What clients wait for by themselves, if they are set up to try again.
                    response.putTrailer(
                            "grpc-retry-pushback-ms", Long.toString(TimeUnit.SECONDS.toMillis(Long.parseLong(value))));
                case "ETag" -> response.putTrailer("stave-version", value.replace("\"", ""));
                default -> {}
            }
        });
        end(status(refusal));
    }

    /** The number that {@code google.rpc.Code} has for a case. */
    private static int status(HttpException refusal) {
        return switch (refusal.status()) {
            case 401 -> 16; // UNAUTHENTICATED
            case 403, 421 -> 7; // PERMISSION_DENIED
            case 404 -> 5; // NOT_FOUND
            case 406, 422 -> 9; // FAILED_PRECONDITION
            case 408 -> 4; // DEADLINE_EXCEEDED
            // UNKNOWN, which clients do not repeat by themselves; else INVALID_ARGUMENT
            case 409 -> refusal.code().equals(Reason.OUTCOME_UNKNOWN.name()) ? 2 : 3;
            case 412 -> 10; // ABORTED, which is for a test-and-set that fails
            case 410, 416 -> 11; // OUT_OF_RANGE
            case 429, 507 -> 8; // RESOURCE_EXHAUSTED
            case 500 -> refusal.code().equals(Reason.DAMAGED.name()) ? 15 : 13; // DATA_LOSS, INTERNAL
            case 501 -> 12; // UNIMPLEMENTED
            case 503 -> 14; // UNAVAILABLE
            default -> 3; // INVALID_ARGUMENT
        };
    }

    /** A text as it may stand in a trailer: all but printable ASCII as {@code %41}. */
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
