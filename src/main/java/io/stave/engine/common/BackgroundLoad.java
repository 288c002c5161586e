package io.stave.engine.common;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs a deferred load of the keydir in the background. It can be awaited and cancelled. Thread-safe. */
public class BackgroundLoad {

    /** The load itself. */
    @FunctionalInterface
    public interface Step {
        void run() throws IOException;
    }

    private final Path store;
    private final Scheduler scheduler;

    private volatile boolean complete;
    private volatile boolean cancelled;
    private volatile boolean urgent;

    private final Mutex mutex = new Mutex(LockRank.WORKER);

    @GuardedBy("mutex")
    private @Nullable StaveException failure;

    @GuardedBy("mutex")
    private CompletableFuture<?> task = CompletableFuture.completedFuture(null);

    BackgroundLoad(Path store, Scheduler scheduler) {
        this.store = store;
        this.scheduler = scheduler;
    }

    /** Marks the load as complete when there is nothing to load. */
    public void skip() {
        complete = true;
    }

    /** Starts {@code load}. On success, waiters are released and {@code then} runs. On failure, {@code failed} runs. */
    public void start(Step load, Runnable then, Consumer<Throwable> failed) {
        mutex.lock();
        try {
            task = scheduler.start("stave-keydir", () -> run(load, then, failed));
        } finally {
            mutex.unlock();
        }
    }

    private void run(Step load, Runnable then, Consumer<Throwable> failed) {
        try {
            load.run();
            complete = true;
            progressed();
            then.run();
        } catch (IOException | RuntimeException | Error e) {
            try {
                if (!cancelled) {
                    failed.accept(e); // first, so that a waiter that gets the exception finds the store stopped
                }
            } finally {
                fail(e);
            }
        }
    }

    private void fail(Throwable cause) {
        mutex.lock();
        try {
            mutex.signalAll();
            cancelled = true; // releases waiters even if the next line runs out of memory
            failure = translate(cause);
        } finally {
            mutex.unlock();
        }
    }

    private StaveException translate(Throwable cause) {
        return cause instanceof StaveException known
                ? known
                : new StoreIOException(
                        "cannot load the keydir of " + store + ": " + cause,
                        cause instanceof IOException io ? io : new IOException(cause));
    }

    /** Wakes the callers of {@link #awaitUntil}. */
    public void progressed() {
        mutex.lock();
        try {
            mutex.signalAll();
        } finally {
            mutex.unlock();
        }
    }

    /** Records that a caller is waiting for the load, and not just background work. */
    public void hurry() {
        if (!urgent) {
            urgent = true;
            progressed();
        }
    }

    public boolean isUrgent() {
        return urgent && !complete;
    }

    /** Leaves the processor to the application, until the load becomes urgent or is cancelled. */
    public void pause(long nanos) {
        mutex.lock();
        try {
            long deadline = Platform.nanoTime() + nanos;
            for (long left = nanos; left > 0 && !isUrgent() && !cancelled; left = deadline - Platform.nanoTime()) {
                mutex.await(left);
            }
        } finally {
            mutex.unlock();
        }
    }

    public boolean isComplete() {
        return complete;
    }

    public void await() {
        if (!complete) {
            awaitUntil(() -> complete);
        }
    }

    /** Waits uninterruptibly for a condition (I13). Throws if the load fails or is cancelled first. */
    public void awaitUntil(BooleanSupplier condition) {
        mutex.lock();
        try {
            while (!condition.getAsBoolean()) {
                if (cancelled) {
                    throw ended();
                }
                mutex.await();
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Called by the loading threads for each record. */
    public void checkCancelled() {
        if (cancelled) {
            throw ended();
        }
    }

    private StaveException ended() {
        mutex.lock();
        try {
            return failure == null ? new StoreClosedException() : failure;
        } finally {
            mutex.unlock();
        }
    }

    public void cancel() {
        CompletableFuture<?> running;
        mutex.lock();
        try {
            cancelled = true;
            running = task;
            mutex.signalAll();
        } finally {
            mutex.unlock();
        }
        Platform.join(running);
    }

    /** Whether it has neither completed nor failed. */
    public boolean isRunning() {
        return !complete && !cancelled;
    }
}
