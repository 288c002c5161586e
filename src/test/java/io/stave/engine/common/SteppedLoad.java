package io.stave.engine.common;

import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** A deferred load that runs only while a caller waits for it, and stops at the table that satisfies that caller. */
public final class SteppedLoad extends BackgroundLoad {

    private final Coroutine coroutine;

    SteppedLoad(Path store) {
        this(store, new Coroutine());
    }

    private SteppedLoad(Path store, Coroutine coroutine) {
        super(store, coroutine);
        this.coroutine = coroutine;
    }

    /** Loads some more tables, and returns whether the load is still incomplete. */
    public boolean advance(int tables) {
        AtomicInteger left = new AtomicInteger(tables);
        coroutine.runUntil(() -> left.decrementAndGet() <= 0);
        return isRunning();
    }

    @Override
    public void pause(long nanos) {}

    @Override
    public void progressed() {
        super.progressed();
        if (!isComplete()) {
            coroutine.suspendIfSatisfied();
        }
    }

    @Override
    public void await() {
        if (!isComplete()) {
            coroutine.finish();
        }
        super.await();
    }

    @Override
    public void awaitUntil(BooleanSupplier condition) {
        if (!condition.getAsBoolean()) {
            coroutine.runUntil(condition);
        }
        super.awaitUntil(condition);
    }

    @Override
    public void cancel() {
        coroutine.unstarted = null;
        super.cancel();
        coroutine.finish();
    }

    /** Runs one task in turns with its callers. */
    private static final class Coroutine extends Scheduler {
        private final ReentrantLock caller = new ReentrantLock();
        private final Semaphore resumed = new Semaphore(0);
        private final Semaphore suspended = new Semaphore(0);

        private volatile @Nullable Runnable unstarted;
        private volatile @Nullable Thread thread;
        private volatile BooleanSupplier satisfied = () -> false;

        Coroutine() {
            super(Thread::new);
        }

        @Override
        public CompletableFuture<?> start(String name, Runnable task) {
            unstarted = task;
            return CompletableFuture.completedFuture(null);
        }

        /** A task that need not be suspended runs on the calling thread. */
        void finish() {
            asCaller(() -> {
                Runnable task = take();
                if (task == null) {
                    resume(() -> false);
                } else {
                    task.run();
                }
            });
        }

        void runUntil(BooleanSupplier condition) {
            asCaller(() -> {
                Runnable task = take();
                if (task != null) {
                    Thread created = new Thread(() -> runInTurns(task), "stave-keydir");
                    created.setDaemon(true);
                    thread = created;
                    created.start();
                }
                resume(condition);
            });
        }

        void suspendIfSatisfied() {
            if (Thread.currentThread() == thread && satisfied.getAsBoolean()) {
                suspended.release();
                resumed.acquireUninterruptibly();
            }
        }

        private void asCaller(Runnable action) {
            if (Thread.currentThread() != thread) {
                caller.lock();
                try {
                    action.run();
                } finally {
                    caller.unlock();
                }
            }
        }

        private @Nullable Runnable take() {
            Runnable task = unstarted;
            unstarted = null;
            return task;
        }

        private void resume(BooleanSupplier until) {
            if (thread != null) {
                satisfied = until;
                resumed.release();
                suspended.acquireUninterruptibly();
            }
        }

        private void runInTurns(Runnable task) {
            resumed.acquireUninterruptibly();
            try {
                task.run();
            } finally {
                thread = null;
                suspended.release();
            }
        }
    }
}
