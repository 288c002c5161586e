package io.stave.engine.write;

import io.stave.Overflow;
import io.stave.StoreBusyException;
import io.stave.engine.common.Worker;
import io.stave.engine.lock.Mutex;
import java.util.LinkedList;
import java.util.Queue;

/**
 * Limits the bytes of asynchronous writes in flight. Waiters are served in FIFO order, since small writes would
 * otherwise starve a large one. Guarded by the {@link WriteQueue} lock.
 */
final class AsyncWriteLimiter {

    private final long limit;
    private final Mutex lock;
    private final Worker completer;
    private final Runnable ensureOpen;

    @SuppressWarnings("JdkObsolete") // an ArrayDeque loses its elements if it fails to grow
    private final Queue<Object> waiting = new LinkedList<>();

    private long pending;

    /**
     * Creates a limiter with nothing in flight.
     *
     * @param lock the {@link WriteQueue} lock
     * @param completer the worker that releases bytes, and therefore must never wait for them
     * @param ensureOpen throws if the store is closed or has stopped, which ends the wait
     */
    AsyncWriteLimiter(long limit, Mutex lock, Worker completer, Runnable ensureOpen) {
        this.limit = limit;
        this.lock = lock;
        this.completer = completer;
        this.ensureOpen = ensureOpen;
    }

    /**
     * Waits until {@code bytes} more fit within the limit, or throws if the caller must not block. A write above the
     * limit is admitted when nothing else is in flight. Non-blocking callers may overtake blocked ones.
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    void await(long bytes, Overflow overflow) {
        boolean waits = overflow == Overflow.BLOCK && !completer.isCurrentThread();
        if (fits(bytes) && (waiting.isEmpty() || !waits)) {
            return;
        }
        if (!waits) {
            throw new StoreBusyException(pending, limit);
        }
        Object turn = new Object();
        waiting.add(turn);
        try {
            do {
                lock.await();
                ensureOpen.run();
            } while (waiting.peek() != turn || !fits(bytes));
        } finally {
            waiting.remove(turn);
            lock.signalAll(); // the next waiter may fit too
        }
    }

    private boolean fits(long bytes) {
        return pending == 0 || pending + bytes <= limit;
    }

    void acquire(long bytes) {
        pending += bytes;
    }

    /** Releases the bytes of a whole group. */
    void release(AsyncWrite<?> first) {
        pending -= first.bytes;
        lock.signalAll();
    }

    /** Wakes all waiters so that they notice that the store is closed or has stopped. */
    void wakeAll() {
        lock.signalAll();
    }

    long pending() {
        return pending;
    }
}
