package io.stave.engine.lock;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Replaces {@code synchronized}, {@code wait} and {@code notifyAll}. Before Java 24, a virtual thread that blocks in a
 * monitor keeps its carrier, and the thread that it waits for may need that carrier to run.
 *
 * <p>Like a monitor, it spins before it parks, and works on a full heap. On Java 17, a plain {@code ReentrantLock} or
 * {@code Condition} can throw {@code OutOfMemoryError}, which would leave the caller's state half changed.
 */
@SuppressWarnings("serial") // never serialized
public final class Mutex extends ReentrantLock {

    private static final int SPINS = 64;

    /** The polling interval of a thread that has no memory to queue. */
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** The threads in {@link #await}. Guarded by this lock. */
    private @Nullable List<Thread> waiters;

    public Mutex() {}

    @Override
    public void lock() {
        if (!tryLock()) {
            lockContended();
        }
    }

    private void lockContended() {
        for (int i = 0; i < SPINS; i++) {
            Thread.onSpinWait();
            if (!isLocked() && tryLock()) {
                return;
            }
        }
        try {
            super.lock();
        } catch (OutOfMemoryError e) {
            while (!tryLock()) {
                park(POLL_NANOS);
            }
        }
    }

    /** Like {@link #await(long)}, without a timeout. */
    public void await() {
        await(Long.MAX_VALUE);
    }

    /**
     * Releases the lock until {@link #signalAll} or the timeout. It may return earlier, so call it in a loop. The
     * interrupt flag is preserved and does not prevent waiting (I13).
     */
    public void await(long nanos) {
        Thread current = Thread.currentThread();
        long timeout = nanos;
        try {
            if (waiters == null) {
                waiters = new ArrayList<>();
            }
            waiters.add(current);
        } catch (OutOfMemoryError e) {
            timeout = Math.min(nanos, POLL_NANOS);
        }
        int holds = getHoldCount();
        for (int i = 0; i < holds; i++) {
            unlock();
        }
        try {
            park(timeout);
        } finally {
            for (int i = 0; i < holds; i++) {
                lock();
            }
            if (waiters != null) {
                waiters.remove(current);
            }
        }
    }

    /** Wakes the threads in {@link #await}. The caller holds the lock. */
    public void signalAll() {
        for (int i = 0; waiters != null && i < waiters.size(); i++) {
            LockSupport.unpark(waiters.get(i));
        }
    }

    private void park(long nanos) {
        boolean interrupted = Thread.interrupted();
        if (nanos == Long.MAX_VALUE) {
            LockSupport.park(this);
        } else {
            LockSupport.parkNanos(this, nanos);
        }
        Interrupts.restore(interrupted);
    }
}
