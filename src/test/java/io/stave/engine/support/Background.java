package io.stave.engine.support;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.AbstractQueuedSynchronizer;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** Runs a call on its own thread, under a test's observation. The timeout only bounds how long a hang can last. */
public final class Background<T> {

    static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(Long.getLong("stave.test.waitSeconds", 600));

    private final Thread thread;
    private final CompletableFuture<T> result = new CompletableFuture<>();

    private Background(Callable<T> call) {
        thread = new Thread(() -> {
            try {
                result.complete(call.call());
            } catch (Throwable e) {
                result.completeExceptionally(e);
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    /** Runs the call on a new thread. */
    public static <T> Background<T> run(Callable<T> call) {
        return new Background<>(call);
    }

    /** A call that returns nothing. */
    public interface Action {
        void run() throws Exception;
    }

    /** Runs the action on a new thread. */
    public static Background<Boolean> start(Action action) {
        return new Background<>(() -> {
            action.run();
            return true;
        });
    }

    /** Waits for the result, and rethrows the call's exception. */
    public T join() throws Exception {
        try {
            return result.get(TIMEOUT_NANOS, TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Exception cause) {
                throw cause;
            }
            throw new AssertionError(e.getCause());
        } catch (TimeoutException e) {
            AssertionError hang = new AssertionError("the call hangs");
            hang.setStackTrace(thread.getStackTrace());
            throw hang;
        }
    }

    public boolean done() {
        return result.isDone();
    }

    public Thread thread() {
        return thread;
    }

    /** Waits until the thread is parked on an object of this class, or has ended. */
    public Background<T> awaitParkedOn(Class<?> type) {
        await(() -> done() || type.isInstance(LockSupport.getBlocker(thread)));
        return this;
    }

    /** Waits until the thread is in a waiting state, or has ended. */
    public Background<T> awaitWaiting() {
        await(() ->
                done() || thread.getState() == Thread.State.WAITING || thread.getState() == Thread.State.TIMED_WAITING);
        return this;
    }

    /**
     * Waits until the thread waits inside a method of this class, or has ended. Unlike {@link #awaitWaiting}, it is not
     * misled by earlier waits, of which a close has many.
     */
    public Background<T> awaitWaitingIn(Class<?> type) {
        await(() -> done() || (isIn(type) && LockSupport.getBlocker(thread) != null && isIn(type)));
        return this;
    }

    private boolean isIn(Class<?> type) {
        return Stream.of(thread.getStackTrace())
                .anyMatch(frame -> frame.getClassName().equals(type.getName()));
    }

    /** Whether the thread is queued for a lock. */
    public static boolean isBlocked(Thread thread) {
        return LockSupport.getBlocker(thread) instanceof AbstractQueuedSynchronizer;
    }

    /** Waits until the condition holds. */
    public static void await(BooleanSupplier condition) {
        long deadline = System.nanoTime() + TIMEOUT_NANOS;
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                throw new AssertionError("the condition never held");
            }
            LockSupport.parkNanos(50_000);
        }
    }
}
