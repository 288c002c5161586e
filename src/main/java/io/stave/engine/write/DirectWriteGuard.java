package io.stave.engine.write;

import io.stave.Stave;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stops the function of a transaction or update from invalidating itself again and again. If it reads a key and then
 * writes it directly to the store, the attempt conflicts, and every retry would apply that write once more.
 *
 * <p>The first attempt to write a key that way is let through, since the retry may not repeat it. A later attempt that
 * does is refused. Only writes on the function's own thread are seen, and only those whose conditions hold.
 */
public final class DirectWriteGuard {

    /** Thrown before any part of the request is written. */
    public static final class RefusedException extends IllegalStateException {
        private static final long serialVersionUID = 1L;

        private RefusedException(String message) {
            super(message);
        }
    }

    /** Ends the retries of a function that picks another key each time, such as a new id. */
    private static final int MAX_INVALIDATED_ATTEMPTS = 8;

    /** The guard of the innermost function that the thread is running. */
    private static final ThreadLocal<@Nullable DirectWriteGuard> CURRENT = new ThreadLocal<>();

    private final @Nullable DirectWriteGuard outer = CURRENT.get();
    private final @Nullable WriteQueue store;
    private final String remedy;

    // The number of invalidating writes per key.
    private final Map<ByteBuffer, Integer> earlierAttempts = new HashMap<>();
    private final Map<ByteBuffer, Integer> thisAttempt = new HashMap<>();

    private int invalidatedAttempts;

    private Function<ByteBuffer, @Nullable Long> versionRead = key -> null;

    /**
     * Creates the guard for all attempts of one call on this thread.
     *
     * @param store the queue to watch, or null for an implementation of {@link Stave} that has none
     * @param remedy the last sentence of a refusal
     */
    public DirectWriteGuard(@Nullable WriteQueue store, String remedy) {
        this.store = store;
        this.remedy = remedy;
    }

    /**
     * Runs one attempt.
     *
     * @param versionRead returns the version of a key that the attempt has read so far, and null for any other
     */
    public <R extends @Nullable Object> R run(Supplier<R> function, Function<ByteBuffer, @Nullable Long> versionRead) {
        this.versionRead = versionRead;
        CURRENT.set(this);
        try {
            return function.get();
        } finally {
            CURRENT.set(outer);
            invalidatedAttempts += thisAttempt.isEmpty() ? 0 : 1;
            earlierAttempts.putAll(thisAttempt);
            thisAttempt.clear();
        }
    }

    /** Records a request that this thread is about to apply, or refuses it with a {@link RefusedException}. */
    static void check(WriteQueue store, WriteRequest request) {
        check(CURRENT.get(), store, request);
    }

    private static void check(@Nullable DirectWriteGuard guard, WriteQueue store, WriteRequest request) {
        if (guard == null) {
            return;
        }
        boolean watched = store.equals(guard.store);
        if (watched) {
            request.forEachKey(guard::refuseIfRepeated);
        }
        check(guard.outer, store, request); // before recording, because an outer guard may refuse too
        if (watched) {
            request.forEachKey(guard::record);
        }
    }

    private void refuseIfRepeated(ByteBuffer key, boolean put) {
        if ((earlierAttempts.containsKey(key) || invalidatedAttempts >= MAX_INVALIDATED_ATTEMPTS)
                && invalidates(key, put)) {
            int applied = sum(earlierAttempts) + sum(thisAttempt);
            throw new RefusedException("Write refused: the function has read a key and writes it directly to the"
                    + " store, so every retry would conflict and repeat the write. "
                    + (applied == 1 ? "One such write was" : applied + " such writes were")
                    + " applied and not rolled back. " + remedy);
        }
    }

    private void record(ByteBuffer key, boolean put) {
        if (invalidates(key, put)) {
            thisAttempt.merge(
                    ByteBuffer.allocate(key.remaining()).put(key.duplicate()).flip(), 1, Integer::sum);
        } else {
            thisAttempt.remove(key); // a key that was read as absent is absent again
        }
    }

    private boolean invalidates(ByteBuffer key, boolean put) {
        Long version = versionRead.apply(key);
        return version != null && (put || version != Stave.NO_VERSION);
    }

    private static int sum(Map<ByteBuffer, Integer> writes) {
        return writes.values().stream().mapToInt(Integer::intValue).sum();
    }
}
