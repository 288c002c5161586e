package io.stave.engine.transaction;

import io.stave.Stave;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.query.snapshot.SnapshotHandle;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;
import io.stave.internal.Bounds;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * What transactions need from an open store. Thread-safe.
 *
 * @param ranges returns the published keys within some bounds
 * @param snapshots opens the snapshot of a handle
 * @param published returns the sequence up to which all writes are visible
 * @param submit applies a request, and waits for its group
 * @param isBlobLength whether a value of this length belongs in a blob
 */
public record TransactionContext(
        Stave store,
        WriteQueue queue,
        ReadPath reads,
        ExpiryClock clock,
        EventDispatcher events,
        Function<Bounds, StoreRange> ranges,
        Supplier<SnapshotHandle> snapshots,
        LongSupplier published,
        Consumer<WriteRequest> submit,
        IntPredicate isBlobLength,
        TurnQueue turns) {

    /** Implemented by the engine, but not by an application's implementation of {@link Stave}. */
    public interface Source {
        TransactionContext transactions();
    }
}
