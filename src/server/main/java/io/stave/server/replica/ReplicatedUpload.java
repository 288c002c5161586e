package io.stave.server.replica;

import io.stave.server.service.Command;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Uploads a large value in a cluster, replicating each chunk through the Raft log. */
public final class ReplicatedUpload extends ChunkedUpload {

    private final TransactionLog pieces;

    /**
     * Starts an upload.
     *
     * @param pieces applies the chunk commands
     * @param last applies the final put
     */
    public ReplicatedUpload(NamespacedKey key, TransactionLog pieces, TransactionLog last) {
        super(key, last);
        this.pieces = pieces;
    }

    @Override
    CompletableFuture<@Nullable Void> store(byte @Nullable [] before, int number, byte[] piece) {
        return before == null ? append(number, piece) : append(0, before).thenCompose(done -> append(number, piece));
    }

    private CompletableFuture<@Nullable Void> append(int number, byte[] piece) {
        return pieces.append(ServiceTransaction.of(new Command.AddChunk(key, id, number, piece)))
                .thenApply(outcome -> {
                    if (!outcome.result().done()) {
                        throw new ServiceException(
                                Reason.UNAVAILABLE, "the upload took too long and was aborted; send the value again");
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
            var unused = pieces.append(ServiceTransaction.of(new Command.DropChunks(key, id)));
        }
    }
}
