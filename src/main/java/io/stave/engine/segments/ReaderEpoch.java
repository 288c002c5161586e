package io.stave.engine.segments;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Epoch-based reclamation: determines when no reader can still be using a retired mapping, keydir table or segment file
 * (I9, I11).
 *
 * <p>Readers are counted in one of two generations. New readers join the current epoch's generation while the other one
 * drains.
 *
 * <pre>
 *   reader                              reclaimer
 *   e = epoch                           if generation(epoch - 1) is empty:
 *   generation(e)++                         free everything retired before this epoch
 *   if (epoch != e) back out, retry         epoch = epoch + 1, if anything is left
 *   … read …
 *   generation(e)--
 * </pre>
 *
 * <p>A reader that passes its check was counted before the epoch advanced, so its generation cannot appear drained
 * until it has left. A resource retired in epoch e was already unreachable then, so only readers of generations up to e
 * can be using it. Freeing waits for one generation to drain, never for a moment with no readers, so it makes progress
 * under any load. Entering and leaving each cost one atomic add on a striped counter, and readers never block.
 */
public final class ReaderEpoch {

    /** Longs between counters: two cache lines, because processors prefetch adjacent lines in pairs. */
    private static final int STRIDE = 16;

    private final int stripes = Integer.highestOneBit(4 * Runtime.getRuntime().availableProcessors());
    private final AtomicLongArray readers = new AtomicLongArray((2 * stripes + 1) * STRIDE);
    private volatile long epoch;

    private final Mutex mutex = new Mutex();

    @GuardedBy("mutex")
    private final ArrayDeque<Retired> retired = new ArrayDeque<>();

    private record Retired(long epoch, Runnable free) {}

    /** How deeply each thread has entered any epoch. Maintained only with {@code -ea}. */
    private static final ThreadLocal<int[]> DEPTH = new ThreadLocal<>();

    /** Whether this thread is inside an epoch. Only for {@code assert} statements. */
    public static boolean isEntered() {
        return DEPTH.get() != null && DEPTH.get()[0] > 0;
    }

    private static boolean track(int change) {
        if (DEPTH.get() == null) {
            DEPTH.set(new int[1]);
        }
        DEPTH.get()[0] += change;
        return true;
    }

    /** Starts a read. The result must be passed to {@link #exit}. */
    public int enter() {
        StackGuard.ensureRoomToRead(); // a reader that could not leave would keep everything from being freed
        return register();
    }

    /**
     * Like {@link #enter}, for the application's reads of values. They need the room of a whole call, because the first
     * cold, compressed or damaged record initializes classes. Not for a leader, or a holder of a shared lock.
     */
    public int enterCall() {
        StackGuard.ensureRoom();
        return register();
    }

    private int register() {
        assert track(1);
        int stripe = (int) Thread.currentThread().getId() & (stripes - 1);
        for (; ; ) {
            long e = epoch;
            int slot = slot(e, stripe);
            readers.getAndIncrement(slot);
            if (epoch == e) {
                return slot;
            }
            readers.getAndDecrement(slot);
        }
    }

    /** Ends a read. */
    public void exit(int slot) {
        readers.getAndDecrement(slot);
        assert track(-1);
    }

    /** Schedules {@code free} to be run by a later {@link #reclaim}, once all current readers have left. */
    void retire(Runnable free) {
        mutex.lock();
        try {
            retired.add(new Retired(epoch, free));
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Frees, on the calling thread, everything that no reader can still use, and returns the number of resources still
     * pending. Exceptions are rethrown after all have been freed.
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    int reclaim() {
        List<Runnable> free = new ArrayList<>();
        int waiting;
        mutex.lock();
        try {
            if (drained(epoch - 1)) {
                takeOlderThanEpoch(free);
                if (!retired.isEmpty()) {
                    epoch++;
                    if (drained(epoch - 1)) {
                        takeOlderThanEpoch(free);
                    }
                }
            }
            waiting = retired.size();
        } finally {
            mutex.unlock();
        }
        freeAll(free);
        return waiting;
    }

    private static void freeAll(List<Runnable> free) {
        RuntimeException failure = null;
        for (Runnable each : free) {
            try {
                each.run();
            } catch (RuntimeException e) {
                if (failure == null) {
                    failure = e;
                } else {
                    failure.addSuppressed(e);
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** Requires that all current readers entered in this epoch. */
    @GuardedBy("mutex")
    private void takeOlderThanEpoch(List<Runnable> free) {
        while (!retired.isEmpty() && retired.getFirst().epoch < epoch) {
            free.add(retired.removeFirst().free);
        }
    }

    private boolean drained(long e) {
        for (int stripe = 0; stripe < stripes; stripe++) {
            if (readers.get(slot(e, stripe)) != 0) {
                return false;
            }
        }
        return true;
    }

    private int slot(long e, int stripe) {
        return ((int) (e & 1) * stripes + stripe + 1) * STRIDE;
    }
}
