package io.stave.engine.common;

import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A serial executor that runs tasks in submission order, and a recurring duty after them. While it has work, it holds a
 * thread of the {@link Scheduler}, with the worker's name and the context class loader of the worker's creator. If no
 * thread can be created, the timer retries. An exception stops the store, and interrupts are ignored (I13).
 *
 * <p>Waking it, and its loop between two tasks, work on a full heap (I22).
 */
public class Worker implements Executor, AutoCloseable, Scheduler.Client {

    /** Returned by a duty that does not need to run again until the next {@link #wake}. */
    public static final long UNTIL_WOKEN = Scheduler.NEVER;

    /** The thread is kept this long after a task, so that waking a busy worker takes no lock that stores share. */
    private static final long LINGER_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** How long a close waits for one call of the application's code. */
    public static final int CALLBACK_TIMEOUT_SECONDS = 10;

    private static final long CALLBACK_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final String name;
    private final BackgroundErrorHandler errorHandler;
    private final Scheduler scheduler;
    private final LongSupplier duty;
    private final @Nullable ClassLoader loader = Thread.currentThread().getContextClassLoader();
    private final TaskQueue tasks = new TaskQueue();

    /** The number of {@link #progressed} calls. Written by the running task only. */
    private final AtomicLong progress = new AtomicLong();

    private volatile @Nullable Thread thread;
    private volatile boolean woken;
    private volatile boolean keepsThread;

    private final Mutex mutex = new Mutex(LockRank.WORKER);

    // Written under the mutex.
    private volatile long due = UNTIL_WOKEN;
    private volatile boolean closed;
    private State state = State.IDLE;

    /** Whether the close did not wait, so that the last task has to unregister the worker. */
    private boolean detached;

    private enum State {
        IDLE,
        RUNNING,
        /** Running on a caller or the timer, for lack of threads. */
        BORROWING
    }

    /** A task whose submission cannot fail, even on a full heap. It may be submitted again once it has started. */
    public abstract static class Task implements Runnable {
        @Nullable
        Task next;

        public static Task of(Runnable body) {
            return body instanceof Task task
                    ? task
                    : new Task() {
                        @Override
                        public void run() {
                            body.run();
                        }
                    };
        }
    }

    Worker(String name, BackgroundErrorHandler errorHandler, Scheduler scheduler, LongSupplier duty) {
        this.name = name;
        this.errorHandler = errorHandler;
        this.scheduler = scheduler;
        this.duty = duty;
    }

    /**
     * From now on keeps the thread during the duty's delays, so that neither other stores nor a thread shortage can
     * extend them.
     */
    public void keepThread() {
        if (!keepsThread) {
            keepsThread = true;
        }
    }

    /** Throws {@code OutOfMemoryError} if the scheduler has no thread at all, so that a task might never run. */
    public void ensureProgress() {
        scheduler.startTimer();
    }

    /** Runs {@code task} after all earlier ones. */
    @Override
    public void execute(Runnable task) {
        submit(task);
    }

    /** Like {@link #execute}, but uses the calling thread if there is no other. For tasks that a thread waits for. */
    public void executeOrRun(Runnable task) {
        if (!submit(task)) {
            runHere(true);
        }
    }

    /** Like {@link #executeOrRun}, and waits for the task. Its failure is thrown here, and does not stop the store. */
    public void call(Runnable task) {
        Call call = new Call(task);
        executeOrRun(call);
        call.await();
    }

    /** Like {@link #execute}, and returns whether the worker has a thread. The task is queued either way. */
    public boolean submit(Runnable task) {
        return wake(Task.of(task));
    }

    /** Schedules the duty to run soon, and returns whether the worker has a thread. */
    public boolean wake() {
        return wake(null);
    }

    private boolean wake(@Nullable Task task) {
        boolean running;
        mutex.lock();
        try {
            if (task != null) {
                tasks.add(task);
            }
            woken = true;
            if (state == State.IDLE && !closed && !tryStart()) {
                due = 0;
                scheduler.schedule(0);
            }
            running = state == State.RUNNING;
        } finally {
            mutex.unlock();
        }
        Platform.unpark(thread);
        return running;
    }

    private boolean tryStart() {
        try {
            scheduler.execute(this::run);
        } catch (Error e) {
            return false;
        }
        state = State.RUNNING;
        due = UNTIL_WOKEN;
        return true;
    }

    /** Whether the caller is inside a task or the duty of this worker. */
    public boolean isCurrentThread() {
        return Thread.currentThread() == thread;
    }

    @Override
    public long due() {
        return due;
    }

    @Override
    public void runHere(boolean borrowed) {
        due = UNTIL_WOKEN; // before the mutex, so that the timer's other threads do not queue up for it
        mutex.lock();
        try {
            if (state != State.IDLE || (closed && tasks.isEmpty())) {
                return;
            }
            state = borrowed ? State.BORROWING : State.RUNNING;
            due = UNTIL_WOKEN;
        } finally {
            mutex.unlock();
        }
        run();
    }

    private void run() {
        Thread current = Thread.currentThread();
        String ownName = current.getName();
        ClassLoader ownLoader = current.getContextClassLoader();
        boolean interrupted = Thread.interrupted();
        Scheduler.label(name, loader);
        thread = current;
        long lingerUntil = 0;
        boolean unregister;
        while (true) {
            woken = false;
            Runnable task = tasks.isEmpty() ? null : nextTask();
            long delay = step(task);
            long now = Platform.nanoTime();
            lingerUntil = task == null ? lingerUntil : now + LINGER_NANOS;
            mutex.lock();
            try {
                if (tryRelease(now, woken ? 0 : delay, now < lingerUntil)) {
                    Scheduler.label(ownName, ownLoader);
                    unregister = detached;
                    break;
                }
            } finally {
                mutex.unlock();
            }
            if (!woken && !closed && tasks.isEmpty()) {
                Platform.park(this, now < lingerUntil ? Math.min(delay, LINGER_NANOS) : delay);
            }
        }
        if (unregister) {
            scheduler.unregister(this);
        }
        Interrupts.restore(interrupted);
    }

    private @Nullable Task nextTask() {
        mutex.lock();
        try {
            return tasks.poll();
        } finally {
            mutex.unlock();
        }
    }

    /** Runs the task, or else the duty. Returns the delay until the next step. */
    private long step(@Nullable Runnable task) {
        Thread.interrupted();
        try {
            if (task != null) {
                task.run();
            } else if (!closed) {
                return duty.getAsLong();
            }
        } catch (Throwable e) {
            errorHandler.fail(e);
        }
        return task == null ? UNTIL_WOKEN : 0;
    }

    /** Gives up the current thread unless the worker still needs it. The caller holds the mutex. */
    private boolean tryRelease(long now, long delay, boolean lingering) {
        boolean mayWait = state == State.RUNNING && !closed;
        if (mayWait && (lingering || delay <= LINGER_NANOS || (keepsThread && delay != UNTIL_WOKEN))) {
            return false;
        }
        thread = null;
        if (tasks.isEmpty()) {
            due = closed ? UNTIL_WOKEN : now + Math.min(delay, UNTIL_WOKEN - now);
            if (closed || scheduler.schedule(due) || !mayWait) {
                state = State.IDLE;
                mutex.signalAll();
                return true;
            }
            due = UNTIL_WOKEN; // there is no timer, so this thread waits instead
        } else if (state == State.BORROWING && !closed && tryStart()) {
            return true;
        }
        thread = Thread.currentThread();
        return false;
    }

    /** Records that a call of the application's code has returned; see {@link #closeUnlessStuck}. */
    public void progressed() {
        progress.lazySet(progress.get() + 1);
    }

    /** Ends the duty and waits for the remaining tasks. When called from one of them, returns without waiting. */
    @Override
    public void close() {
        close(Scheduler.NEVER);
    }

    /**
     * Like {@link #close}, for a worker that calls the application, which may be waiting for the closing thread. Stops
     * waiting if a call is in {@code System.exit} or exceeds its timeout. The remaining tasks run if it ever returns.
     *
     * @return false if a call was abandoned
     */
    public boolean closeUnlessStuck() {
        return close(TimeUnit.SECONDS.toNanos(CALLBACK_TIMEOUT_SECONDS));
    }

    boolean close(long timeoutNanos) {
        mutex.lock();
        try {
            closed = true;
            if (isCurrentThread()) {
                detached = true;
                return true;
            }
            Platform.unpark(thread);
        } finally {
            mutex.unlock();
        }
        runHere(true);
        boolean idle = awaitIdle(timeoutNanos);
        if (idle) {
            scheduler.unregister(this);
        }
        return idle;
    }

    private boolean awaitIdle(long timeoutNanos) {
        mutex.lock();
        try {
            long seen = progress.get();
            long since = Platform.nanoTime();
            while (state != State.IDLE) {
                long now = Platform.nanoTime();
                if (progress.get() != seen) {
                    seen = progress.get();
                    since = now;
                } else if (isStuck(now - since, timeoutNanos)) {
                    detached = true;
                    return false;
                }
                mutex.await(timeoutNanos == Scheduler.NEVER ? Long.MAX_VALUE : CALLBACK_POLL_NANOS);
            }
            return true;
        } finally {
            mutex.unlock();
        }
    }

    private boolean isStuck(long nanos, long timeoutNanos) {
        return timeoutNanos != Scheduler.NEVER
                && (nanos >= timeoutNanos || (nanos >= CALLBACK_POLL_NANOS && isExiting(thread)));
    }

    /** {@code System.exit} never returns, and waits for the shutdown hook that may be closing this worker. */
    private static boolean isExiting(@Nullable Thread thread) {
        try {
            return thread != null
                    && Stream.of(thread.getStackTrace())
                            .anyMatch(frame -> frame.getClassName().equals("java.lang.Shutdown"));
        } catch (SecurityException | OutOfMemoryError e) {
            return false; // the timeout still applies
        }
    }
}
