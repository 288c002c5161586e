package io.stave.server.replica;

import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The base class of uploads, which store a value chunk by chunk. The first chunk is held back until a second arrives,
 * because most values have only one and are stored inline.
 */
abstract class ChunkedUpload implements Upload {

    final NamespacedKey key;

    /** The id in the chunks' keys. */
    final long id = ThreadLocalRandom.current().nextLong();

    private final TransactionLog log;
    private byte @Nullable [] first;
    private int count;
    private long length;
    private boolean committed;
    private boolean closed;

    /**
     * Starts an upload.
     *
     * @param log applies the final put
     */
    ChunkedUpload(NamespacedKey key, TransactionLog log) {
        this.key = key;
        this.log = log;
    }

    /**
     * Stores a chunk.
     *
     * @param before the first chunk, if it has not been stored yet
     */
    abstract CompletableFuture<@Nullable Void> store(byte @Nullable [] before, int number, byte[] piece);

    /** Runs the final put once the chunks are at least as durable as it will be. */
    abstract CompletableFuture<Result> afterChunks(Supplier<CompletableFuture<Result>> naming);

    /** Called when the upload is closed. */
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
        return log.append(ServiceTransaction.of(put)).thenApply(Outcome::result);
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            end(count, committed);
        }
    }
}
