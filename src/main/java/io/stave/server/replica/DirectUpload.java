package io.stave.server.replica;

import io.stave.Stave;
import io.stave.server.service.Key;
import io.stave.server.service.Result;
import io.stave.server.service.Value;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Brings the chunks of a long value straight to the store, where that is the log: other writes do not wait for them.
 * They are forced before the key names them. What a namespace may have is judged as they arrive.
 */
final class DirectUpload extends ChunkedUpload {

    /** After so many chunks they are forced, so that the last force is short and holds nobody up. */
    private static final int FORCED_TOGETHER = 32;

    private final LongValues longValues;

    /** Its chunks may be lost if this one stops: a force of another one would say nothing about them. */
    private final Stave store;

    private final Usage usage;

    /** The last chunk on its way to the disk. */
    private CompletableFuture<@Nullable Void> writing = CompletableFuture.completedFuture(null);

    /** What the key has when the second piece comes, and how many bytes count as arriving. */
    private @Nullable Value replaced;

    private final AtomicLong counted = new AtomicLong();

    DirectUpload(Key key, Log log, LongValues longValues, Stave store, Usage usage) {
        super(key, log);
        this.longValues = longValues;
        this.store = store;
        this.usage = usage;
        longValues.use(id, 1);
    }

    @Override
    CompletableFuture<@Nullable Void> store(byte @Nullable [] before, int number, byte[] piece) {
        writing = longValues.work(() -> {
            arrive(before, piece);
            if (before != null) {
                put(Key.ofUpload(id), key.stored());
                longValues.expect(); // behind the record, or a collection under way would miss it
                put(Key.ofChunk(id, 0), before);
            }
            put(Key.ofChunk(id, number), piece);
            if (number % FORCED_TOGETHER == 0) {
                store.sync();
            }
            return null;
        });
        return writing;
    }

    private void put(Key record, byte[] bytes) {
        long unusedVersion = store.put(record.stored(), bytes, LongValues.UNFORCED);
    }

    private void arrive(byte @Nullable [] before, byte[] piece) {
        if (usage.isLimited()) {
            replaced = before == null ? replaced : Round.read(store, key);
            long bytes = (before == null ? 0 : before.length) + piece.length;
            usage.arrive(key, replaced, bytes);
            counted.addAndGet(bytes);
        }
    }

    private void stopCounting() {
        usage.arrive(key, null, -counted.getAndSet(0));
    }

    @Override
    CompletableFuture<Result> afterChunks(Supplier<CompletableFuture<Result>> naming) {
        // The client may leave, and this be closed, before the key names the chunks.
        longValues.use(id, 1);
        return longValues
                .<@Nullable Void>work(() -> {
                    store.sync();
                    return null;
                })
                .thenCompose(forced -> naming.get())
                .whenComplete((result, failure) -> {
                    stopCounting(); // before the answer: as the value of the key its bytes are counted already
                    longValues.use(id, -1);
                });
    }

    /** What was given up is deleted at once where it counts, for its sender may want to try again. */
    @Override
    void end(int chunks, boolean named) {
        longValues.use(id, -1);
        if (usage.isLimited()) {
            var unused = writing.whenComplete((done, failure) -> longValues.work(() -> {
                if (counted.get() > 0 && !named) {
                    LongValues.delete(store, id, chunks);
                }
                stopCounting();
                return null;
            }));
        }
    }
}
