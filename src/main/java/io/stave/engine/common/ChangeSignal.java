package io.stave.engine.common;

import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Wakes those who wait for changes of the store. While nobody waits, a change costs one read of a field. */
public final class ChangeSignal {

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();

    // Written under the lock.
    private volatile int waiting;
    private long changes;

    /** Something is durable and visible that was not before, or the store was closed. */
    public void changed() {
        if (waiting == 0) {
            return;
        }
        lock.lock();
        try {
            changes++;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Calls {@code look} now and after each change, until it returns something. Returns null if the time is over, or
     * the thread is interrupted, which it then still is.
     */
    public <T> @Nullable T await(Supplier<@Nullable T> look, long nanos) {
        long began = System.nanoTime();
        register(1); // before the first look, so that no change is missed
        try {
            while (true) {
                long seen = changes();
                T found = look.get();
                if (found != null || !awaitBehind(seen, nanos - (System.nanoTime() - began))) {
                    return found;
                }
            }
        } finally {
            register(-1);
        }
    }

    private void register(int one) {
        lock.lock();
        try {
            waiting += one;
        } finally {
            lock.unlock();
        }
    }

    private long changes() {
        lock.lock();
        try {
            return changes;
        } finally {
            lock.unlock();
        }
    }

    /** Waits until there are more changes than {@code seen}; returns false if there are none in time. */
    private boolean awaitBehind(long seen, long nanos) {
        lock.lock();
        try {
            long left = nanos;
            while (changes == seen && left > 0) {
                left = changed.awaitNanos(left);
            }
            return changes != seen;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        } finally {
            lock.unlock();
        }
    }
}
