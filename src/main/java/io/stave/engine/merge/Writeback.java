package io.stave.engine.merge;

import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Worker;
import io.stave.engine.log.WriteContext;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;

/**
 * Runs early fsyncs on the {@code stave-merge-sync} worker, so that the disk writes while a merge is still copying. The
 * fsyncs that the merge must wait for then have little left to do. Java has no {@code sync_file_range}, which RocksDB
 * uses for the same purpose.
 *
 * <p>Durability never depends on an early fsync, but its failure stops the store (I8): the kernel reports a write error
 * only once, so the final fsync would succeed although data is missing. Thread-safe.
 */
final class Writeback {

    /** Stands for an fsync that is not pending. */
    static final CompletableFuture<?> NONE = CompletableFuture.completedFuture(null);

    private final BackgroundErrorHandler errorHandler;
    private final Worker worker;

    /** An fsync. */
    interface Sync {
        void run() throws IOException;
    }

    Writeback(WriteContext store) {
        this.errorHandler = store.errorHandler();
        this.worker = store.worker("stave-merge-sync", () -> Worker.UNTIL_WOKEN);
    }

    /** Starts an fsync. The future never fails. */
    CompletableFuture<?> start(Sync sync) {

        CompletableFuture<?> ended = new CompletableFuture<>();
        worker.executeOrRun(() -> {
            try {
                sync.run();
            } catch (Throwable e) {
                errorHandler.fail(e);
            } finally {
                boolean unused = ended.complete(null);
            }
        });
        return ended;
    }

    /** Waits for all started fsyncs. */
    void close() {
        worker.close();
    }
}
