package io.stave.server.http.exchange;

import io.stave.server.service.Value;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Receives the body of a request, of any length, with the memory of a few pieces. */
public final class Body {

    /** What becomes of a body. */
    public interface Receiver {

        /** Takes a body of at most {@link Value#CHUNK_LENGTH} bytes. */
        void whole(byte[] bytes);

        /** Takes a piece of a longer one: so many bytes, or fewer if it is the last. */
        CompletableFuture<@Nullable Void> piece(byte[] bytes);

        /** All pieces were taken. */
        void end();
    }

    private static final int FIRST_LENGTH = 4096;
    private static final int PIECE = Value.CHUNK_LENGTH;

    /**
     * How much memory a piece takes in the end: the collector gives arrays of this length up to twice the space, and
     * one is written while the next one comes.
     */
    private static final int MEMORY_FACTOR = 4;

    private static final byte[] NOTHING = {};

    private final Exchange exchange;
    private final MemoryQueue memory;
    private final Receiver receiver;
    private final long length;

    private byte[] piece = NOTHING;
    private int filled;

    /** Bytes of the pieces before this one. */
    private long before;

    /** How long a piece may become with the memory that was taken. */
    private int reserved;

    /**
     * Creates what receives a body.
     *
     * @param length how long it is; -1 if only its end will tell
     */
    public Body(Exchange exchange, MemoryQueue memory, long length, Receiver receiver) {
        this.exchange = exchange;
        this.memory = memory;
        this.length = length;
        this.receiver = receiver;
    }

    /** Has it come, when there is memory for it. */
    public void receive() {
        exchange.receive(data -> exchange.attempt(() -> add(data)), end -> exchange.attempt(this::end));
        int first = length < 0 ? FIRST_LENGTH : (int) Math.min(length, PIECE);
        if (!reserve(first, () -> begin(first))) {
            begin(first);
        }
    }

    private void begin(int first) {
        piece = new byte[first];
        exchange.resume();
    }

    /**
     * Takes the memory for a piece of this length; if the result is true, there is none now, and this goes on later.
     */
    private boolean reserve(int wanted, Runnable next) {
        long bytes = (long) MEMORY_FACTOR * (wanted - reserved);
        if (exchange.memory().take(bytes)) {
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
        if (reserved < PIECE && filled + data.length() > reserved) {
            int more = Math.min(PIECE, Math.max(2 * reserved, filled + data.length()));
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
        if (length < 0 && filled < PIECE) {
            piece = Arrays.copyOf(piece, reserved);
            return;
        }
        before += filled;
        if (before == length) {
            throw HttpException.invalid("the body is longer than its Content-Length");
        }
        CompletableFuture<@Nullable Void> taken = receiver.piece(piece);
        piece = new byte[length < 0 ? PIECE : (int) Math.min(length - before, PIECE)];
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
        piece = NOTHING; // the connection knows its last request, and with it this
        if (before == 0) {
            receiver.whole(last);
        } else {
            exchange.then(receiver.piece(last), nothing -> receiver.end());
        }
    }
}
