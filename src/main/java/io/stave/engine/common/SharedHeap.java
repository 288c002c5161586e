package io.stave.engine.common;

import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * A heap budget for the background work of all stores in the JVM. Work takes a {@link Lease} for its estimated peak,
 * and waits while that does not fit. A lease alone always fits.
 *
 * <p>Merges and hints have separate shares, because opens, writes and closes wait for hints, and merges may be paced.
 * Waiters are served in order, urgent ones first. While an urgent one waits, holders should not pause
 * ({@link Lease#isAwaited}). A holder that shows no progress, as on a hung disk, stops counting, so that it cannot
 * block other stores for ever. Thread-safe.
 */
public final class SharedHeap {

    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Nothing signals that a waiter has become urgent or that a holder has stalled. */
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    public static final SharedHeap MERGES = new SharedHeap(Runtime.getRuntime().maxMemory() / 4, STALL_NANOS);
    public static final SharedHeap HINTS = new SharedHeap(Runtime.getRuntime().maxMemory() / 8, STALL_NANOS);

    private final long capacity;
    private final long stallNanos;
    private final Mutex mutex = new Mutex();

    // Written under the mutex.

    /** The holders and waiters, in order of arrival. */
    private final List<Lease> leases = new ArrayList<>();

    private volatile boolean anyWaits;
    private volatile boolean urgentWaits;

    SharedHeap(long capacity, long stallNanos) {
        this.capacity = capacity;
        this.stallNanos = stallNanos;
    }

    /** Waits until {@code bytes} fit. Interrupts are ignored and preserved (I13). */
    public Lease acquire(long bytes) {
        return acquire(bytes, () -> false);
    }

    /**
     * Like {@link #acquire(long)}.
     *
     * @param urgent polled during the wait, without a lock. It may throw to cancel the wait
     */
    public Lease acquire(long bytes, BooleanSupplier urgent) {
        Lease lease = new Lease(bytes);
        try {
            boolean held = lease.enqueue();
            while (!held) {
                held = lease.await(urgent.getAsBoolean());
            }
            return lease;
        } catch (RuntimeException | Error e) {
            lease.close();
            throw e;
        }
    }

    /** Makes the waiters poll now, since one may have been cancelled. */
    public void wake() {
        mutex.lock();
        try {
            mutex.signalAll();
        } finally {
            mutex.unlock();
        }
    }

    /** Loops by index, because releasing a lease must work on a full heap. */
    private void countWaiters() {
        boolean any = false;
        boolean urgent = false;
        for (int i = 0; i < leases.size(); i++) {
            Lease lease = leases.get(i);
            any |= !lease.held;
            urgent |= !lease.held && lease.urgent;
        }
        anyWaits = any;
        urgentWaits = urgent;
    }

    /** A part of the budget, until it is closed. */
    public final class Lease implements AutoCloseable {

        private final long bytes;
        private volatile long activeAt;

        // Guarded by the mutex.
        private boolean held;
        private boolean urgent;

        private Lease(long bytes) {
            this.bytes = bytes;
        }

        private boolean enqueue() {
            mutex.lock();
            try {
                leases.add(this);
                return tryHold();
            } finally {
                mutex.unlock();
            }
        }

        private boolean await(boolean nowUrgent) {
            mutex.lock();
            try {
                urgent = nowUrgent;
                if (!tryHold()) {
                    mutex.await(POLL_NANOS);
                }
                return held;
            } finally {
                mutex.unlock();
            }
        }

        private boolean tryHold() {
            held = isNextAndFits();
            if (held) {
                progressed();
                mutex.signalAll(); // the next waiter may fit too
            }
            countWaiters();
            return held;
        }

        private boolean isNextAndFits() {
            long now = Platform.nanoTime();
            long used = 0;
            int own = leases.indexOf(this);
            for (int i = 0; i < leases.size(); i++) {
                Lease other = leases.get(i);
                if (other.held) {
                    used += now - other.activeAt < stallNanos ? other.bytes : 0;
                } else if (other.urgent == urgent ? i < own : other.urgent) {
                    return false;
                }
            }
            return used == 0 || used + bytes <= capacity;
        }

        /** Records that the holder is not stalled. */
        public void progressed() {
            activeAt = Platform.nanoTime();
        }

        /** Whether other work is waiting for the budget. */
        public boolean isContended() {
            return anyWaits;
        }

        /** Whether urgent work is waiting for the budget. */
        public boolean isAwaited() {
            return urgentWaits;
        }

        /** Returns the bytes to the budget. Idempotent. */
        @Override
        public void close() {
            mutex.lock();
            try {
                leases.remove(this);
                countWaiters();
                mutex.signalAll();
            } finally {
                mutex.unlock();
            }
        }
    }
}
