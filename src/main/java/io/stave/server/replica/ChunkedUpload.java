package io.stave.server.replica;

import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Result;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A value that arrives in pieces, which become its chunks. The first one is kept until there is a second, for most
 * values have one alone.
 */
abstract class ChunkedUpload implements Upload {

    final Key key;

    /** Of the chunks. */
    final long id = ThreadLocalRandom.current().nextLong();

    private final Log log;
    private byte @Nullable [] first;
    private int count;
    private long length;
    private boolean committed;
    private boolean closed;

    /**
     * Begins.
     *
     * @param log carries out what makes it the value of the key
     */
    ChunkedUpload(Key key, Log log) {
        this.key = key;
        this.log = log;
    }

    /**
     * Stores a chunk.
     *
     * @param before the first one, if that is not stored yet
     */
    abstract CompletableFuture<@Nullable Void> store(byte @Nullable [] before, int number, byte[] piece);

    /** Has the key name the chunks when they are as safe as it will be. */
    abstract CompletableFuture<Result> afterChunks(Supplier<CompletableFuture<Result>> naming);

    /** The sender is done. */
    abstract void end(int chunks, boolean named);

    @Override
    public CompletableFuture<@Nullable Void> add(byte[] piece) {
        if (length % Value.CHUNK_LENGTH != 0 || piece.length > Value.CHUNK_LENGTH) {
            throw new IllegalArgumentException("only the last piece may be shorter than a chunk");
        }
        byte[] before = first;
        length += piece.length;
        if (count++ == 0) {
            first = piece;
            return CompletableFuture.completedFuture(null);
        }
        first = null;
        return store(before, count - 1, piece);
    }

    @Override
    public CompletableFuture<Result> commit(@Nullable String contentType, long expiry, Condition condition) {
        committed = true;
        byte[] whole = count == 0 ? new byte[0] : first;
        if (whole != null) {
            return append(new Put(key, whole, contentType, expiry, condition, false));
        }
        Chunks chunks = new Chunks(id, length);
        return afterChunks(() -> append(new Put(key, new byte[0], chunks, contentType, expiry, condition, false)));
    }

    private CompletableFuture<Result> append(Command put) {
        return log.append(Transaction.of(put)).thenApply(Outcome::result);
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            end(count, committed);
        }
    }
}
