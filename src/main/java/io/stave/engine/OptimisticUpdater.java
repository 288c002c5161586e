package io.stave.engine;

import io.stave.Entry;
import io.stave.Stave;
import io.stave.WriteOptions;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code Stave.update} as an optimistic read-modify-write loop on the key's version.
 *
 * <p>When many threads update one key, only one wins each round and the others could starve. So a thread that has lost
 * once, or finds the key's lock held, queues on a fair striped lock. The lock is only an optimization: a thread
 * proceeds without it after a timeout, so a function that waits for another update cannot deadlock.
 */
final class OptimisticUpdater {

    private static final int LOCK_STRIPES = 64;
    private static final long LOCK_TIMEOUT_SECONDS = 5;

    /**
     * If the key changes during this many consecutive calls of the function, the function itself must be writing it.
     */
    private static final int MAX_CONSECUTIVE_CONFLICTS = 1000;

    /** Fair locks, striped by key hash. */
    private final ReentrantLock[] keyLocks =
            Stream.generate(() -> new ReentrantLock(true)).limit(LOCK_STRIPES).toArray(ReentrantLock[]::new);

    /** Implements {@link Stave#update(byte[], UnaryOperator, WriteOptions)}. */
    byte @Nullable [] update(
            Stave store, byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions writeOptions) {
        ReentrantLock turn = keyLocks[Math.floorMod(Arrays.hashCode(key), LOCK_STRIPES)];
        boolean held = turn.isLocked() && acquire(turn);
        try {
            boolean again = false;
            int overtaken = 0;
            while (true) {
                Entry now = store.getEntry(key);
                byte[] next = function.apply(now == null ? null : now.value());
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
                held = held || acquire(turn);
            }
        } finally {
            if (held) {
                turn.unlock();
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

    private static boolean acquire(ReentrantLock turn) {
        try {
            return turn.tryLock(LOCK_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // an interrupt does not abort the call (I13)
            return false;
        }
    }
}
