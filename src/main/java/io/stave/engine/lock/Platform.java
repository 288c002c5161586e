package io.stave.engine.lock;

import java.lang.ref.WeakReference;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The engine's only access to what differs between two runs of the same calls: time, blocking, new threads and random
 * numbers. Each method calls the JDK, except on a {@link ControlledThread}, with which a test decides all of these.
 *
 * <p>The clock by which values expire is separate, since applications may replace it.
 */
public final class Platform {

    private static final long ORIGIN = System.nanoTime();

    private static final long POLL_NANOS = 1_000_000;

    private Platform() {}

    /** Monotonic, non-negative nanoseconds. */
    public static long nanoTime() {
        return Thread.currentThread() instanceof ControlledThread controlled
                ? controlled.nanoTime()
                : System.nanoTime() - ORIGIN;
    }

    /** The system's time of day. */
    public static Instant now() {
        return Thread.currentThread() instanceof ControlledThread controlled ? controlled.now() : Instant.now();
    }

    /** Like {@link LockSupport#parkNanos(Object, long)}. {@code Long.MAX_VALUE} is no timeout. */
    public static void park(@Nullable Object blocker, long nanos) {
        if (Thread.currentThread() instanceof ControlledThread controlled) {
            controlled.park(nanos);
            return;
        }
        try {
            if (nanos == Long.MAX_VALUE) {
                LockSupport.park(blocker);
            } else {
                LockSupport.parkNanos(blocker, nanos);
            }
        } catch (OutOfMemoryError e) {
            // A virtual thread allocates to park. Callers expect early returns.
        }
    }

    public static void unpark(@Nullable Thread thread) {
        if (thread instanceof ControlledThread controlled) {
            controlled.unpark();
        } else {
            try {
                LockSupport.unpark(thread);
            } catch (OutOfMemoryError e) {
                // The JDK has failed to schedule a virtual thread. The caller may have others to wake.
            }
        }
    }

    /** For a loop that polls until another thread has made progress. */
    @SuppressWarnings("ThreadPriorityCheck") // that thread may be waiting for this processor
    public static void yieldProcessor() {
        if (Thread.currentThread() instanceof ControlledThread controlled) {
            controlled.yieldProcessor();
        } else {
            Thread.yield();
        }
    }

    /** Like {@link CompletableFuture#join}, but also waits on a full heap. */
    public static <T> T join(CompletableFuture<T> future) {
        if (Thread.currentThread() instanceof ControlledThread controlled) {
            controlled.awaitDone(future);
        }
        try {
            return future.join();
        } catch (OutOfMemoryError | InternalError e) {
            while (!future.isDone()) {
                Interrupts.sleepThrough(POLL_NANOS);
            }
            return future.join();
        }
    }

    static void beforeLock(Mutex mutex) {
        if (Thread.currentThread() instanceof ControlledThread controlled) {
            controlled.awaitAvailable(mutex);
        }
    }

    static boolean hasControlledWaiters(Mutex mutex) {
        return Thread.currentThread() instanceof ControlledThread controlled && controlled.isAwaited(mutex);
    }

    /** Starts a task on another thread, which is one of the pool unless the caller is controlled. */
    public static void execute(Executor pool, Runnable task) {
        if (Thread.currentThread() instanceof ControlledThread controlled) {
            controlled.spawn(task);
        } else {
            pool.execute(task);
        }
    }

    /** For a cache whose content affects the work of later calls, which would then depend on the garbage collector. */
    public static <T> WeakReference<T> weakReference(T referent) {
        if (Thread.currentThread() instanceof ControlledThread controlled) {
            controlled.retain(referent);
        }
        return new WeakReference<>(referent);
    }

    public static int processors() {
        return Thread.currentThread() instanceof ControlledThread controlled
                ? controlled.processors()
                : Runtime.getRuntime().availableProcessors();
    }

    /** A number that differs between processes, but may be predictable. */
    public static long randomLong() {
        return Thread.currentThread() instanceof ControlledThread controlled
                ? controlled.randomLong()
                : ThreadLocalRandom.current().nextLong() ^ System.nanoTime();
    }

    /** Whether the caller's random numbers must all come from {@link #randomLong}. */
    public static boolean isSeeded() {
        return Thread.currentThread() instanceof ControlledThread;
    }
}
