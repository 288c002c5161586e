package io.stave.engine.lock;

import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Checks the rules of {@link LockRank}, and throws {@link AssertionError} at a violation. It is on only with
 * {@code -Dstave.test.lockOrder=true}, which the project's tests set. Otherwise the JIT compiler removes the calls.
 */
public final class LockOrder {

    static final boolean CHECKED = Boolean.getBoolean("stave.test.lockOrder");

    private static final LockRank[] RANKS = LockRank.values();

    /** How many locks of each rank the thread holds. An array, so that a pooled thread keeps no class of ours alive. */
    private static final ThreadLocal<int[]> HELD = ThreadLocal.withInitial(() -> new int[RANKS.length]);

    private static final AtomicReference<@Nullable AssertionError> FIRST_VIOLATION = new AtomicReference<>();

    private LockOrder() {}

    /** Called before the thread waits for a lock that it does not hold. */
    static void checkWait(LockRank rank) {
        LockRank held = innermost();
        if (held != null && held.compareTo(rank) >= 0) {
            throw violation("a lock of rank " + rank + " is taken inside one of rank " + held);
        }
    }

    /** Called before a file is read or changed. */
    public static void checkIo() {
        LockRank held = CHECKED ? innermost() : null;
        if (held != null && !held.allowsIo()) {
            throw violation("file I/O under a lock of rank " + held);
        }
    }

    private static AssertionError violation(String what) {
        AssertionError violation = new AssertionError("lock order: " + what);
        FIRST_VIOLATION.compareAndSet(null, violation);
        return violation;
    }

    /** Returns the first violation since the last call, or null. A background thread may have swallowed it. */
    static @Nullable AssertionError takeViolation() {
        return FIRST_VIOLATION.getAndSet(null);
    }

    @SuppressWarnings("EnumOrdinal") // the order of the ranks is their meaning
    static void count(LockRank rank, int change) {
        HELD.get()[rank.ordinal()] += change;
    }

    private static @Nullable LockRank innermost() {
        int[] held = HELD.get();
        for (int i = held.length - 1; i >= 0; i--) {
            if (held[i] > 0) {
                return RANKS[i];
            }
        }
        return null;
    }

    /** Returns the locks that the thread holds, and disregards them until {@link #resume}. */
    public static int[] suspend() {
        int[] held = HELD.get();
        HELD.set(new int[RANKS.length]);
        return held;
    }

    /** Ends a section in which a simulation has had this thread do the work of another. */
    public static void resume(int[] held) {
        HELD.set(held);
    }
}
