package io.stave.engine.lock;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Replaces {@code synchronized}, {@code wait} and {@code notifyAll}. Before Java 24, a virtual thread that blocks in a
 * monitor keeps its carrier, and the thread that it waits for may need that carrier to run.
 *
 * <p>Like a monitor, it spins before it parks, and works on a full heap. On Java 17, a plain {@code ReentrantLock} or
 * {@code Condition} can throw {@code OutOfMemoryError}, which would leave the caller's state half changed.
 *
 * <p>Each has a {@link LockRank}, which says what may happen while it is held.
 */
@SuppressWarnings("serial") // never serialized
public final class Mutex extends ReentrantLock {

    private static final int SPINS = 64;

    /** The polling interval of a thread that has no memory to queue. */
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** About the time that a parked thread needs to wake up. */
    private static final long HANDOVER_NANOS = TimeUnit.MICROSECONDS.toNanos(100);

    /** The threads in {@link #await}. Guarded by this lock. */
    private @Nullable List<Thread> waiters;

    private final LockRank rank;

    /** Creates a {@link LockRank#LEAF leaf}: its holder takes no other lock, and does no I/O. */
    public Mutex() {
        this(LockRank.LEAF);
    }

    public Mutex(LockRank rank) {
        this(rank, false);
    }

    /** A fair lock goes to the thread that has waited longest, and does not spin. */
    public Mutex(LockRank rank, boolean fair) {
        super(fair);
        this.rank = rank;
    }

    @Override
    public void lock() {
        if (LockOrder.CHECKED && !isHeldByCurrentThread()) {
            LockOrder.checkWait(rank);
        }
        Platform.beforeLock(this);
        if (isFair()) {
            lockInQueue();
        } else if (!super.tryLock()) {
            lockContended();
        }
        countHold(1);
    }

    /** Cannot deadlock, so it may be called out of order. */
    @Override
    public boolean tryLock() {
        boolean locked = super.tryLock();
        countHold(locked ? 1 : 0);
        return locked;
    }

    @Override
    public void unlock() {
        super.unlock();
        countHold(-1);
    }

    private void countHold(int change) {
        if (LockOrder.CHECKED) {
            LockOrder.count(rank, change);
        }
    }

    /** Whether a thread is waiting for the lock. */
    public boolean isAwaited() {
        return hasQueuedThreads() || Platform.hasControlledWaiters(this);
    }

    /** Gives parked threads time to take the lock. A loop that locks again at once would starve them. */
    public void yieldToWaiters() {
        if (isAwaited()) {
            park(HANDOVER_NANOS);
        }
    }

    private void lockContended() {
        for (int i = 0; i < SPINS; i++) {
            Thread.onSpinWait();
            if (!isLocked() && super.tryLock()) {
                return;
            }
        }
        lockInQueue();
    }

    private void lockInQueue() {
        try {
            super.lock();
        } catch (OutOfMemoryError | InternalError e) {
            while (!super.tryLock()) {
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
        } catch (OutOfMemoryError | InternalError e) {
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
            Platform.unpark(waiters.get(i));
        }
    }

    private void park(long nanos) {
        boolean interrupted = Thread.interrupted();
        Platform.park(this, nanos);
        Interrupts.restore(interrupted);
    }
}
