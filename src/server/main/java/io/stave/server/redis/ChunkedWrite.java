package io.stave.server.redis;

import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Streams a value longer than {@link Value#CHUNK_LENGTH} to the service as it arrives, holding only a few chunks in
 * memory. The value is invisible until its command executes. Confined to the event loop.
 */
public final class ChunkedWrite implements AutoCloseable {

    /** One chunk is filled while the previous one is written, which involves copies. */
    private static final int RESERVED_BYTES = 4 * Value.CHUNK_LENGTH;

    private final Upload upload;
    private final Share share;
    private final Runnable resume;

    /** Bytes of the value still to be received. */
    private int left;

    private byte[] chunk = {};
    private int filled;
    private CompletableFuture<@Nullable Void> written = CompletableFuture.completedFuture(null);

    private ChunkedWrite(Upload upload, int length, Share share, Runnable goOn) {
        this.upload = upload;
        this.left = length;
        this.share = share;
        this.resume = goOn;
    }

    /**
     * Starts a write, or returns null if no memory is available.
     *
     * @param goOn called on any thread when more data can be accepted
     */
    static @Nullable ChunkedWrite begin(Upload upload, int length, Share share, Runnable goOn) {
        if (!share.tryReserve(RESERVED_BYTES)) {
            upload.close();
            return null;
        }
        ChunkedWrite write = new ChunkedWrite(upload, length, share, goOn);
        write.beginChunk();
        return write;
    }

    private void beginChunk() {
        chunk = new byte[Math.min(left, Value.CHUNK_LENGTH)];
        filled = 0;
    }

    /** Returns whether input must pause until a chunk has been written. */
    boolean isBusy() {
        return filled == chunk.length && !written.isDone();
    }

    /** Consumes bytes and returns how many were accepted. */
    int take(byte[] from, int at, int length) {
        if (filled == chunk.length) {
            if (!written.isDone()) {
                return 0;
            }
            send();
            beginChunk();
        }
        int now = Math.min(length, chunk.length - filled);
        System.arraycopy(from, at, chunk, filled, now);
        filled += now;
        left -= now;
        return now;
    }

    private void send() {
        if (!written.isCompletedExceptionally()) {
            written = upload.add(chunk);
            var unused = written.whenComplete((nothing, failure) -> resume.run());
        }
    }

    /** Commits the value to its key. Call once all bytes have been received. */
    CompletableFuture<Outcome> commit(long expiry, Condition condition) {
        byte[] last = chunk;
        return written.thenCompose(nothing -> upload.add(last))
                .thenCompose(nothing -> upload.commit(null, expiry, condition))
                .thenApply(ChunkedWrite::outcome);
    }

    private static Outcome outcome(Result result) {
        return new Outcome(true, -1, List.of(result.withoutValue()));
    }

    /** Aborts the upload unless it was committed, and releases its memory. */
    @Override
    public void close() {
        upload.close();
        share.release(RESERVED_BYTES);
    }
}
