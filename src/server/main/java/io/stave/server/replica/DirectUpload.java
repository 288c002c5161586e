package io.stave.server.replica;

import io.stave.Stave;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Value;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An upload on a standalone server. It writes chunks directly to the store, so that other writes do not queue behind
 * them, and syncs them before the key refers to them. The namespace quota is checked as they arrive.
 */
final class DirectUpload extends ChunkedUpload {

    /** Sync periodically, so that the final fsync is short and does not stall other writers. */
    private static final int CHUNKS_PER_SYNC = 32;

    private final ChunkedValues longValues;

    /**
     * Pinned to one store instance: if it fails its chunks may be lost, and syncing the reopened one would prove
     * nothing.
     */
    private final Stave store;

    private final QuotaUsage usage;

    /** Runs a write to the store on the calling thread. */
    private final Executor writer;

    /** The chunk write in flight. */
    private CompletableFuture<@Nullable Void> writing = CompletableFuture.completedFuture(null);

    /** The key's value when the second chunk arrived, and the bytes charged to the quota so far. */
    private @Nullable Value replaced;

    private final AtomicLong counted = new AtomicLong();

    DirectUpload(
            NamespacedKey key,
            TransactionLog log,
            ChunkedValues longValues,
            Stave store,
            QuotaUsage usage,
            Executor writer) {
        super(key, log);
        this.longValues = longValues;
        this.store = store;
        this.usage = usage;
        this.writer = writer;
        longValues.use(id, 1);
    }

    @Override
    CompletableFuture<@Nullable Void> store(byte @Nullable [] before, int number, byte[] piece) {
        writing = longValues.work(() -> {
            arrive(before, piece);
            if (before != null) {
                put(NamespacedKey.ofUpload(id), key.stored());
                longValues.expect(); // after the record, or a running collection would miss it
                put(NamespacedKey.ofChunk(id, 0), before);
            }
            put(NamespacedKey.ofChunk(id, number), piece);
            if (number % CHUNKS_PER_SYNC == 0) {
                store.sync();
            }
            return null;
        });
        return writing;
    }

    private void put(NamespacedKey record, byte[] bytes) {
        writer.execute(() -> {
            long unusedVersion = store.put(record.stored(), bytes, ChunkedValues.NO_SYNC);
        });
    }

    private void arrive(byte @Nullable [] before, byte[] piece) {
        if (usage.isLimited()) {
            replaced = before == null ? replaced : ApplyBatch.read(store, key);
            long bytes = (long) (before == null ? 0 : before.length) + piece.length;
            usage.arrive(key, replaced, bytes);
            counted.addAndGet(bytes);
        }
    }

    private void stopCounting() {
        usage.arrive(key, null, -counted.getAndSet(0));
    }

    @Override
    CompletableFuture<Result> afterChunks(Supplier<CompletableFuture<Result>> naming) {
        // The client may disconnect, closing this upload, before the key refers to the chunks.
        longValues.use(id, 1);
        return longValues
                .<@Nullable Void>work(() -> {
                    store.sync();
                    return null;
                })
                .thenCompose(forced -> naming.get())
                .whenComplete((result, failure) -> {
                    stopCounting(); // before responding: the bytes now count as the key's value
                    longValues.use(id, -1);
                });
    }

    /** Under a quota, an aborted upload is deleted immediately, since the client may retry. */
    @Override
    void end(int chunks, boolean named) {
        longValues.use(id, -1);
        if (usage.isLimited()) {
            var unused = writing.whenComplete((done, failure) -> {
                var unusedCleanup = longValues.work(() -> {
                    if (counted.get() > 0 && !named) {
                        writer.execute(() -> ChunkedValues.delete(store, id, chunks));
                    }
                    stopCounting();
                    return null;
                });
            });
        }
    }
}
