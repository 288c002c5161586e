package io.stave.engine;

import io.stave.Entry;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.write.DirectWriteGuard;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code Stave.update} as an optimistic read-modify-write loop on the key's version.
 *
 * <p>When many threads update one key, only one wins each round and the others could starve. So a thread that has lost
 * once, or finds the key's lock held, queues for it; see {@link RetryLocks}.
 */
final class OptimisticUpdater {

    /** Ends the retries of a function that writes its key through another thread, where the guard cannot see it. */
    private static final int MAX_CONSECUTIVE_CONFLICTS = 1000;

    /** Implements {@link Stave#update(byte[], UnaryOperator, WriteOptions)}. */
    byte @Nullable [] update(
            Engine store, byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions writeOptions) {
        Set<ByteBuffer> keys = Set.of(ByteBuffer.wrap(key.clone()));
        DirectWriteGuard guard =
                new DirectWriteGuard(store.components.writeQueue, "Return the new value from the function instead.");
        try (RetryLocks locks = new RetryLocks(this)) {
            locks.acquireIfContended(keys, keys);
            boolean again = false;
            int overtaken = 0;
            while (true) {
                Entry now = store.getEntry(key);
                long version = now == null ? Stave.NO_VERSION : now.version();
                byte[] next = guard.<byte @Nullable []>run(
                        () -> function.apply(now == null ? null : now.value()),
                        written -> keys.contains(written) ? version : null);
                // Check only on retries, because nearly all updates succeed the first time.
                overtaken = again && !isCurrent(store, key, now) ? overtaken + 1 : 0;
                if (overtaken == MAX_CONSECUTIVE_CONFLICTS) {
                    throw new IllegalStateException("the key was written while the function ran, " + overtaken
                            + " times in a row: a function that updates a key must not write it itself");
                }
                if ((now == null && next == null) || write(store, key, now, next, writeOptions) != Stave.NO_VERSION) {
                    return next;
                }
                again = true;
                locks.acquire(keys, keys);
            }
        }
    }

    private static boolean isCurrent(Stave store, byte[] key, @Nullable Entry seen) {
        Long version = store.read(key, (value, itsVersion) -> itsVersion);
        return seen == null ? version == null : version != null && version == seen.version();
    }

    private static long write(
            Stave store, byte[] key, @Nullable Entry now, byte @Nullable [] next, WriteOptions writeOptions) {
        if (now == null) {
            return next == null ? Stave.NO_VERSION : store.compareAndSet(key, Stave.NO_VERSION, next, writeOptions);
        }
        if (next == null) {
            return store.delete(key, now.version(), writeOptions);
        }
        // The expiry is already known, so the put need not read it again.
        WriteOptions known =
                writeOptions.keepExpiry() ? writeOptions.keepExpiry(false).expiry(now.expiry()) : writeOptions;
        return store.compareAndSet(key, now.version(), next, known);
    }
}
