package io.stave.engine.transaction;

import io.stave.Stave;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;
import io.stave.internal.Bounds;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntPredicate;

/**
 * What transactions need from an open store. Thread-safe.
 *
 * @param ranges returns the published keys within some bounds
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
        Consumer<WriteRequest> submit,
        IntPredicate isBlobLength,
        TurnQueue turns) {

    /** Implemented by the engine, but not by an application's implementation of {@link Stave}. */
    public interface Source {
        TransactionContext transactions();
    }
}
