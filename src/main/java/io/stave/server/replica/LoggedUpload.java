package io.stave.server.replica;

import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Brings the chunks of a long value to replicas, through their log. */
public final class LoggedUpload extends ChunkedUpload {

    private final Log pieces;

    /**
     * Begins.
     *
     * @param pieces carries out what brings the chunks
     * @param last carries out what makes them the value of the key
     */
    public LoggedUpload(Key key, Log pieces, Log last) {
        super(key, last);
        this.pieces = pieces;
    }

    @Override
    CompletableFuture<@Nullable Void> store(byte @Nullable [] before, int number, byte[] piece) {
        return before == null ? append(number, piece) : append(0, before).thenCompose(done -> append(number, piece));
    }

    private CompletableFuture<@Nullable Void> append(int number, byte[] piece) {
        return pieces.append(Transaction.of(new Command.AddChunk(key, id, number, piece)))
                .thenApply(outcome -> {
                    if (!outcome.result().done()) {
                        throw new ServiceException(
                                Reason.UNAVAILABLE, "the upload took too long and was given up; send the value again");
                    }
                    return null;
                });
    }

    @Override
    CompletableFuture<Result> afterChunks(Supplier<CompletableFuture<Result>> naming) {
        return naming.get();
    }

    @Override
    void end(int chunks, boolean named) {
        if (chunks > 1 && !named) {
            var unused = pieces.append(Transaction.of(new Command.DropChunks(key, id)));
        }
    }
}
