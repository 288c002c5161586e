package io.stave.engine.lock;

import java.time.Instant;
import java.util.concurrent.Future;

/**
 * A thread whose calls of {@link Platform} a test answers. The engine never creates one. A store that is used only by
 * such threads runs all its background work on them too, so the test chooses the order of everything that happens.
 */
public abstract class ControlledThread extends Thread {

    protected abstract long nanoTime();

    protected abstract Instant now();

    protected abstract void park(long nanos);

    /** The one method that another thread calls. */
    protected abstract void unpark();

    protected abstract void yieldProcessor();

    protected abstract void awaitDone(Future<?> future);

    /** Returns once this thread can take the lock without waiting. */
    protected abstract void awaitAvailable(Mutex mutex);

    /** Whether any thread is in {@link #awaitAvailable} because the lock is held. */
    protected abstract boolean isAwaited(Mutex mutex);

    protected abstract void spawn(Runnable task);

    /** Keeps an object from being collected. */
    protected abstract void retain(Object referent);

    protected abstract int processors();

    protected abstract long randomLong();
}
