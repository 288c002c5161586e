package io.stave.engine.write;

import io.stave.internal.Constants;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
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
     * @param store the queue to watch, or null for an implementation of {@code Stave} that has none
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

    /** A write of a key that a function on this thread has read. */
    record Hit(DirectWriteGuard guard, ByteBuffer key, boolean invalidates) {}

    /** Finds the hits of a request. That searches all ranges of the functions, so it comes before the writers' lock. */
    static List<Hit> examine(WriteQueue store, WriteRequest request) {
        List<Hit> hits = List.of();
        for (DirectWriteGuard guard = CURRENT.get(); guard != null; guard = guard.outer) {
            if (store.equals(guard.store)) {
                hits = guard.addHits(request, new ArrayList<>(hits));
            }
        }
        return hits;
    }

    private List<Hit> addHits(WriteRequest request, List<Hit> hits) {
        request.content.forEachKey((key, put) -> {
            Long version = versionRead.apply(key);
            if (version != null) {
                ByteBuffer copy = ByteBuffer.allocate(key.remaining()).put(key.duplicate());
                hits.add(new Hit(this, copy.flip(), put || version != Constants.NO_VERSION));
            }
        });
        return hits;
    }

    /** Records the hits of a request that is about to be applied, or refuses it with a {@link RefusedException}. */
    static void check(List<Hit> hits) {
        hits.forEach(hit -> hit.guard.refuseIfRepeated(hit));
        hits.forEach(hit -> hit.guard.record(hit));
    }

    private void refuseIfRepeated(Hit hit) {
        if (hit.invalidates
                && (earlierAttempts.containsKey(hit.key) || invalidatedAttempts >= MAX_INVALIDATED_ATTEMPTS)) {
            int applied = sum(earlierAttempts) + sum(thisAttempt);
            throw new RefusedException("Write refused: the function has read a key and writes it directly to the"
                    + " store, so every retry would conflict and repeat the write. "
                    + (applied == 1 ? "One such write was" : applied + " such writes were")
                    + " applied and not rolled back. " + remedy);
        }
    }

    private void record(Hit hit) {
        if (hit.invalidates) {
            thisAttempt.merge(hit.key, 1, Integer::sum);
        } else {
            thisAttempt.remove(hit.key); // a key that was read as absent is absent again
        }
    }

    private static int sum(Map<ByteBuffer, Integer> writes) {
        return writes.values().stream().mapToInt(Integer::intValue).sum();
    }
}
