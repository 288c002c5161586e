package io.stave.server.redis;

import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Result;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.util.Memory.Share;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A value longer than {@link Value#CHUNK_LENGTH} on its way to the service, piece by piece while it arrives: it takes
 * the memory of a few pieces. Nobody sees it before the command that brings it is carried out. For the event loop.
 */
public final class LongWrite implements AutoCloseable {

    /** One piece is filled while the one before is written, which takes copies. */
    private static final int COST = 4 * Value.CHUNK_LENGTH;

    private final Upload upload;
    private final Share share;
    private final Runnable goOn;

    /** How many bytes are still to come, and how much of the piece has. */
    private int left;

    private byte[] piece = {};
    private int filled;
    private CompletableFuture<@Nullable Void> written = CompletableFuture.completedFuture(null);

    private LongWrite(Upload upload, int length, Share share, Runnable goOn) {
        this.upload = upload;
        this.left = length;
        this.share = share;
        this.goOn = goOn;
    }

    /**
     * Begins one; returns null if there is no memory for it now.
     *
     * @param goOn called on any thread when more can be taken than before
     */
    static @Nullable LongWrite begin(Upload upload, int length, Share share, Runnable goOn) {
        if (!share.take(COST)) {
            upload.close();
            return null;
        }
        LongWrite write = new LongWrite(upload, length, share, goOn);
        write.beginPiece();
        return write;
    }

    private void beginPiece() {
        piece = new byte[Math.min(left, Value.CHUNK_LENGTH)];
        filled = 0;
    }

    /** Whether it takes nothing until a piece is written. */
    boolean isBusy() {
        return filled == piece.length && !written.isDone();
    }

    /** Takes some bytes; returns how many. */
    int take(byte[] from, int at, int length) {
        if (filled == piece.length) {
            if (!written.isDone()) {
                return 0;
            }
            send();
            beginPiece();
        }
        int now = Math.min(length, piece.length - filled);
        System.arraycopy(from, at, piece, filled, now);
        filled += now;
        left -= now;
        return now;
    }

    private void send() {
        if (!written.isCompletedExceptionally()) {
            written = upload.add(piece);
            var unused = written.whenComplete((nothing, failure) -> goOn.run());
        }
    }

    /** Makes the value that of its key, once all of it has been taken. */
    CompletableFuture<Outcome> commit(long expiry, Condition condition) {
        byte[] last = piece;
        return written.thenCompose(nothing -> upload.add(last))
                .thenCompose(nothing -> upload.commit(null, expiry, condition))
                .thenApply(LongWrite::outcome);
    }

    private static Outcome outcome(Result result) {
        return new Outcome(true, -1, List.of(result));
    }

    /** Gives up what was not committed. */
    @Override
    public void close() {
        upload.close();
        share.give(COST);
    }
}
