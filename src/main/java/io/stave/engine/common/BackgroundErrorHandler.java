package io.stave.engine.common;

import io.stave.StoreFailedException;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Records the first fatal error and rejects all further writes (I8). Reads continue.
 *
 * <p>After a failed fsync the kernel has dropped the dirty pages, and the next fsync succeeds even though data is
 * missing. The file can therefore be trusted again only after recovery.
 *
 * <p>Transient failures that were rolled back do not stop the store; see {@link #recoverable}.
 *
 * <p>{@link #fail} and {@link #stop} never throw, since their callers still have waiters to wake (I22).
 */
public final class BackgroundErrorHandler {

    private final Consumer<Throwable> stopped;
    private final RecoverableErrors recoverable;

    private final AtomicReference<@Nullable Throwable> cause = new AtomicReference<>();

    /** Stands in for an exception that cannot be created. */
    private final StoreFailedException withoutMemory =
            new StoreFailedException(new OutOfMemoryError("the heap was too full to describe the failure"));

    private volatile @Nullable Throwable unannounced;

    /** Whether the application has received the failure. If not, closing the store must report it. */
    private volatile boolean reported;

    /** Creates a handler that reports nothing, for work outside a store. */
    public BackgroundErrorHandler() {
        this(failure -> {});
    }

    /** Creates a handler that passes the first failure to {@code stopped}. */
    public BackgroundErrorHandler(Consumer<Throwable> stopped) {
        this(stopped, null);
    }

    /**
     * Creates a handler that passes the first failure to {@code stopped} and logs recoverable ones to {@code logger}.
     */
    public BackgroundErrorHandler(Consumer<Throwable> stopped, @Nullable StoreLog logger) {
        this.stopped = stopped;
        this.recoverable = new RecoverableErrors(logger, NanoClock.SYSTEM);
        cause.compareAndSet(null, null); // the first call in a JVM allocates
    }

    /** Failures that do not stop the store. */
    public RecoverableErrors recoverable() {
        return recoverable;
    }

    /** Stops all writes, including for background failures that no caller sees. Only the first failure is kept. */
    public void fail(Throwable failure) {
        if (cause.compareAndSet(null, failure)) {
            announce(failure);
        }
    }

    private void announce(Throwable failure) {
        try {
            stopped.accept(failure);
        } catch (Error e) {
            unannounced = failure;
        }
    }

    /** Passes on a failure that a full heap has kept from the log and the listener. One thread at a time. */
    public void retryAnnouncement() {
        Throwable failure = unannounced;
        if (failure != null) {
            unannounced = null;
            announce(failure);
        }
    }

    /** Stops all writes and returns the exception to throw. Its cause is the first failure, unless the heap is full. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public StoreFailedException stop(Throwable failure) {
        fail(failure);
        Throwable first = Objects.requireNonNull(cause.get());
        try {
            StoreFailedException stopped = new StoreFailedException(first);
            if (failure != first) {
                stopped.addSuppressed(failure);
            }
            return stopped;
        } catch (Error e) {
            return withoutMemory;
        }
    }

    /** Records that an exception is being passed to the application, and returns it. */
    public <E extends RuntimeException> E reported(E failure) {
        if (failure instanceof StoreFailedException) {
            reported = true;
        }
        return failure;
    }

    /** Runs a call whose exception reaches the application. */
    public <T> T reporting(Supplier<T> call) {
        try {
            return call.get();
        } catch (StoreFailedException e) {
            throw reported(e);
        }
    }

    /** Throws if the store has stopped and no caller has received the failure. */
    public void throwIfUnreported() {
        if (!reported) {
            check();
        }
    }

    /** Whether the store has stopped accepting writes. */
    public boolean failed() {
        return cause.get() != null;
    }

    /** The failure that stopped writes, or null. */
    public @Nullable Throwable cause() {
        return cause.get();
    }

    /** Throws if the store has stopped accepting writes. */
    public void check() {
        Throwable failure = cause.get();
        if (failure != null) {
            throw new StoreFailedException(failure);
        }
    }
}
