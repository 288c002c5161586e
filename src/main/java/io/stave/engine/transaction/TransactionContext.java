package io.stave.engine.transaction;

import io.stave.Stave;
import io.stave.engine.blob.Blobs;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.query.snapshot.SnapshotHandle;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.DropAdmission;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;
import io.stave.internal.Bounds;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * What transactions need from an open store. Thread-safe.
 *
 * @param keys the source of the published keys
 * @param snapshots opens the snapshot of a handle
 * @param published returns the sequence up to which all writes are visible
 * @param submit applies a request, and waits for its group
 * @param maxBytes the size limit of a transaction
 */
public record TransactionContext(
        Stave store,
        WriteQueue queue,
        ReadPath reads,
        ExpiryClock clock,
        EventDispatcher events,
        LiveKeys keys,
        Supplier<SnapshotHandle> snapshots,
        LongSupplier published,
        Consumer<WriteRequest> submit,
        Blobs blobs,
        long maxBytes,
        DropAdmission drops,
        TurnQueue turns) {

    /** Returns the published keys within some bounds. */
    StoreRange range(Bounds bounds) {
        return new StoreRange(
                () -> {
                    keys.ensureOpen();
                    return keys;
                },
                bounds);
    }

    /** Implemented by the engine, but not by an application's implementation of {@link Stave}. */
    public interface Source {
        TransactionContext transactions();
    }
}
