package io.stave.engine;

import io.stave.engine.lock.Interrupts;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The locks that one transaction or update holds so that others cannot starve it. They only decide who goes next;
 * correctness rests on the conditions of the write.
 *
 * <p>Backoff is not enough. A thread that commits in a loop has a write waiting for fsync nearly all the time, so a
 * rival that wakes at a random moment reads a version that is already superseded. Instead, a transaction locks its keys
 * after a conflict and keeps them while it retries, and any other that is about to write one of them queues behind it.
 * Without conflicts no lock is taken.
 *
 * <p>Each key has its own fair lock, which exists only while a thread holds it or waits for it. Locks are acquired in
 * key order. Waits time out, because a function that holds locks may itself be waiting for another thread.
 */
final class RetryLocks implements AutoCloseable {

    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Static, because transactions also run on implementations of {@code Stave} that have no place for a table. */
    private static final Map<Name, KeyLock> LOCKS = new ConcurrentHashMap<>();

    private record Name(Object scope, ByteBuffer key) {}

    private static final class KeyLock {
        final ReentrantLock lock = new ReentrantLock(true);

        /** Holders and waiters. Changed only inside the map's compute methods. */
        int users;
    }

    private final Object scope;
    private final NavigableMap<ByteBuffer, KeyLock> held = new TreeMap<>();

    /** Only calls with the same scope, which belongs to one store, wait for each other. */
    RetryLocks(Object scope) {
        this.scope = scope;
    }

    /** Acquires the locks of all keys if another call has locked, or queues for, one that is to be written. */
    void acquireIfContended(Set<ByteBuffer> read, Set<ByteBuffer> written) {
        for (ByteBuffer key : written) {
            if (!LOCKS.isEmpty() && !held.containsKey(key) && LOCKS.containsKey(new Name(scope, key))) {
                acquire(read, written);
                return;
            }
        }
    }

    /** Adds the locks of these keys to those held, as far as the timeout allows. The keys must not change. */
    void acquire(Set<ByteBuffer> read, Set<ByteBuffer> written) {
        Set<ByteBuffer> wanted = new TreeSet<>(held.navigableKeySet());
        wanted.addAll(read);
        wanted.addAll(written);
        long deadline = System.nanoTime() + TIMEOUT_NANOS;
        for (ByteBuffer key : wanted) {
            if (!held.containsKey(key)) {
                release(held.tailMap(key)); // preserves the lock order
                KeyLock next = reference(key);
                if (lockUninterruptibly(next.lock, deadline)) {
                    held.put(key, next);
                } else {
                    dereference(key);
                }
            }
        }
    }

    void releaseAll() {
        release(held);
    }

    @Override
    public void close() {
        releaseAll();
    }

    private void release(Map<ByteBuffer, KeyLock> locks) {
        locks.forEach((key, each) -> {
            each.lock.unlock();
            dereference(key);
        });
        locks.clear();
    }

    private KeyLock reference(ByteBuffer key) {
        return LOCKS.compute(new Name(scope, key), (name, existing) -> {
            KeyLock lock = existing == null ? new KeyLock() : existing;
            lock.users++;
            return lock;
        });
    }

    private void dereference(ByteBuffer key) {
        LOCKS.computeIfPresent(new Name(scope, key), (name, lock) -> --lock.users == 0 ? null : lock);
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
            Interrupts.restore(interrupted);
        }
    }
}
