package io.stave.server.http.exchange;

import io.stave.server.service.Value;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Streams in a request body of any length, holding only a few chunks in memory. */
public final class RequestBody {

    /** Consumes a request body. */
    public interface Receiver {

        /** Receives a complete body of at most {@link Value#CHUNK_LENGTH} bytes. */
        void whole(byte[] bytes);

        /** Receives one chunk of a longer body. Only the last chunk may be short. */
        CompletableFuture<@Nullable Void> piece(byte[] bytes);

        /** Called after the last chunk has been consumed. */
        void end();
    }

    private static final int INITIAL_CAPACITY = 4096;
    private static final int CHUNK_LENGTH = Value.CHUNK_LENGTH;

    /**
     * Heap cost per byte of a chunk: the garbage collector may double the size of large arrays, and one chunk is
     * written while the next arrives.
     */
    private static final int MEMORY_FACTOR = 4;

    private static final byte[] EMPTY = {};

    private final Exchange exchange;
    private final MemoryQueue memory;
    private final Receiver receiver;
    private final long length;

    private byte[] piece = EMPTY;
    private int filled;

    /** Total length of the preceding chunks. */
    private long before;

    /** The chunk length that the reserved memory covers. */
    private int reserved;

    /**
     * Creates the reader.
     *
     * @param length the body length, or -1 if unknown
     */
    public RequestBody(Exchange exchange, MemoryQueue memory, long length, Receiver receiver) {
        this.exchange = exchange;
        this.memory = memory;
        this.length = length;
        this.receiver = receiver;
    }

    /** Starts receiving as soon as memory is available. */
    public void receive() {
        exchange.receive(data -> exchange.attempt(() -> add(data)), end -> exchange.attempt(this::end));
        int first = length < 0 ? INITIAL_CAPACITY : (int) Math.min(length, CHUNK_LENGTH);
        if (!reserve(first, () -> begin(first))) {
            begin(first);
        }
    }

    private void begin(int first) {
        piece = new byte[first];
        exchange.resume();
    }

    /** Reserves memory for a chunk. Returns true if the request must wait, in which case {@code next} runs later. */
    private boolean reserve(int wanted, Runnable next) {
        long bytes = (long) MEMORY_FACTOR * (wanted - reserved);
        if (exchange.memory().tryReserve(bytes)) {
            reserved = wanted;
            return false;
        }
        exchange.pause();
        memory.await(exchange, bytes, () -> {
            reserved = wanted;
            next.run();
        });
        return true;
    }

    private void add(Buffer data) {
        if (reserved < CHUNK_LENGTH && filled + data.length() > reserved) {
            int more = Math.min(CHUNK_LENGTH, Math.max(2 * reserved, filled + data.length()));
            boolean waits = reserve(more, () -> {
                add(data);
                exchange.resume();
            });
            if (waits) {
                return;
            }
        }
        int from = 0;
        while (from < data.length()) {
            if (filled == piece.length) {
                makeSpace();
            }
            int part = Math.min(piece.length - filled, data.length() - from);
            data.getBytes(from, from + part, piece, filled);
            filled += part;
            from += part;
        }
    }

    private void makeSpace() {
        if (length < 0 && filled < CHUNK_LENGTH) {
            piece = Arrays.copyOf(piece, reserved);
            return;
        }
        before += filled;
        if (before == length) {
            throw HttpException.invalid("the body is longer than its Content-Length");
        }
        CompletableFuture<@Nullable Void> taken = receiver.piece(piece);
        piece = new byte[length < 0 ? CHUNK_LENGTH : (int) Math.min(length - before, CHUNK_LENGTH)];
        filled = 0;
        if (!taken.isDone()) {
            exchange.pause();
        }
        exchange.then(taken, nothing -> exchange.resume());
    }

    private void end() {
        if (length >= 0 && before + filled != length) {
            throw HttpException.invalid("the body is shorter than its Content-Length");
        }
        exchange.received();
        byte[] last = filled == piece.length ? piece : Arrays.copyOf(piece, filled);
        piece = EMPTY; // the connection keeps its last request, and so this object, alive
        if (before == 0) {
            receiver.whole(last);
        } else {
            exchange.then(receiver.piece(last), nothing -> receiver.end());
        }
    }
}
