package io.stave.engine.common;

import io.stave.engine.lock.Mutex;
import org.jspecify.annotations.Nullable;

/** A task for which a thread waits. Unlike a future, it needs no memory to report its end or its failure (I22). */
final class Call extends Worker.Task {

    private final Runnable body;
    private final Mutex mutex = new Mutex();

    private volatile @Nullable Throwable failure;
    private volatile boolean ended;

    Call(Runnable body) {
        this.body = body;
    }

    @Override
    public void run() {
        try {
            body.run();
        } catch (RuntimeException | Error e) {
            failure = e;
        } finally {
            mutex.lock();
            try {
                ended = true;
                mutex.signalAll();
            } finally {
                mutex.unlock();
            }
        }
    }

    /** Waits for the end, and throws what the task has thrown. */
    void await() {
        mutex.lock();
        try {
            while (!ended) {
                mutex.await();
            }
        } finally {
            mutex.unlock();
        }
        if (failure instanceof RuntimeException e) {
            throw e;
        }
        if (failure instanceof Error e) {
            throw e;
        }
    }
}
