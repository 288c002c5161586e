package io.stave.engine.common;

import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Wakes change feed cursors that are waiting for new writes. With no waiters, signaling costs one volatile read. */
public final class ChangeSignal {

    private final Mutex lock = new Mutex();

    // Written under the lock.
    private volatile int waiting;
    private long changes;

    /** Signals that more writes are durable and visible, or that the store was closed. */
    public void changed() {
        if (waiting == 0) {
            return;
        }
        lock.lock();
        try {
            changes++;
            lock.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Calls {@code look} now and after each signal until it returns non-null. Returns null on timeout or interrupt,
     * leaving the interrupt flag set.
     */
    public <T> @Nullable T await(Supplier<@Nullable T> look, long nanos) {
        long began = Platform.nanoTime();
        register(1); // before the first check, so that no signal is missed
        try {
            while (true) {
                long seen = changes();
                T found = look.get();
                if (found != null || !awaitChangeAfter(seen, nanos - (Platform.nanoTime() - began))) {
                    return found;
                }
            }
        } finally {
            register(-1);
        }
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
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

    /** Waits until the change count exceeds {@code seen}. Returns false on timeout. */
    private boolean awaitChangeAfter(long seen, long nanos) {
        lock.lock();
        try {
            long began = Platform.nanoTime();
            for (long left = nanos; changes == seen && left > 0; left = nanos - (Platform.nanoTime() - began)) {
                if (Thread.currentThread().isInterrupted()) {
                    return false;
                }
                lock.await(left);
            }
            return changes != seen;
        } finally {
            lock.unlock();
        }
    }
}
