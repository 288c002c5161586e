package io.stave.internal;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The engine's side of a transaction. The parameters keep this package independent of the API.
 *
 * @param <V> {@code ReadView}
 * @param <O> {@code WriteOptions}
 */
public interface Attempt<V, O> {

    /** Reads its own writes too. */
    V reads();

    /** Buffers a put, or a delete if the value is null. */
    void write(byte[] key, byte @Nullable [] value, O options);

    /** Buffers a delete of each key in a range, or of none if they would not fit. Returns their number. */
    long deleteRange(byte @Nullable [] from, byte @Nullable [] to);

    /** Buffers a drop, which reads nothing. */
    void dropRange(byte @Nullable [] from, byte @Nullable [] to);

    /** Throws if the attempt has ended, or belongs to another thread. */
    void ensureUsable();

    /** Whether the store's clock has reached this expiry. */
    boolean hasPassed(Instant expiry);

    /** An attempt that its caller ends. */
    interface Handle<V, O> {

        Attempt<V, O> attempt();

        /** Returns the version of the last write, or 0. */
        long commit(O options);

        void rollback();

        boolean isOpen();
    }
}
