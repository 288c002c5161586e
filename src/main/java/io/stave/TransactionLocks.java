package io.stave;

import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/**
 * The locks that one transaction holds so that others cannot starve it. They only decide who goes next; correctness
 * rests on the conditions of the batch.
 *
 * <p>Backoff is not enough. A thread that commits in a loop has a write waiting for fsync nearly all the time, so a
 * rival that wakes at a random moment reads a version that is already superseded. Instead, a transaction locks its keys
 * after a conflict and keeps them while it retries, and any other that is about to write one of them queues behind it.
 * Without conflicts no lock is taken.
 *
 * <p>Locks are striped by store and key, fair, and acquired in ascending order. Waits time out, because a function that
 * holds locks may itself be waiting for a transaction on another thread.
 */
final class TransactionLocks implements AutoCloseable {

    private static final int STRIPE_BITS = 10;
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final ReentrantLock[] STRIPES = Stream.generate(() -> new ReentrantLock(true))
            .limit(1 << STRIPE_BITS)
            .toArray(ReentrantLock[]::new);

    private final int storeHash;
    private final BitSet held = new BitSet();

    TransactionLocks(Stave store) {
        this.storeHash = System.identityHashCode(store);
    }

    /** Acquires the locks of a transaction if it is about to write a key that another one has locked or queues for. */
    void acquireIfContended(Transaction transaction) {
        for (ByteBuffer key : transaction.keysWritten()) {
            int stripe = stripe(key);
            if (!held.get(stripe) && (STRIPES[stripe].isLocked() || STRIPES[stripe].hasQueuedThreads())) {
                acquire(transaction);
                return;
            }
        }
    }

    /** Adds the locks of all keys of a transaction to those held, as far as the timeout allows. */
    void acquire(Transaction transaction) {
        BitSet wanted = (BitSet) held.clone();
        transaction.keysRead().forEach(key -> wanted.set(stripe(key)));
        transaction.keysWritten().forEach(key -> wanted.set(stripe(key)));
        long deadline = System.nanoTime() + TIMEOUT_NANOS;
        for (int stripe = wanted.nextSetBit(0); stripe >= 0; stripe = wanted.nextSetBit(stripe + 1)) {
            if (!held.get(stripe)) {
                releaseFrom(stripe); // preserves the lock order
                held.set(stripe, lockUninterruptibly(STRIPES[stripe], deadline));
            }
        }
    }

    @Override
    public void close() {
        releaseFrom(0);
    }

    private void releaseFrom(int first) {
        for (int stripe = held.nextSetBit(first); stripe >= 0; stripe = held.nextSetBit(stripe + 1)) {
            STRIPES[stripe].unlock();
            held.clear(stripe);
        }
    }

    private int stripe(ByteBuffer key) {
        // Fibonacci hashing: keys that differ in a single byte still spread over all stripes.
        return ((key.hashCode() ^ storeHash) * 0x9E3779B9) >>> (Integer.SIZE - STRIPE_BITS);
    }

    private static boolean lockUninterruptibly(ReentrantLock lock, long deadline) {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return lock.tryLock(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
