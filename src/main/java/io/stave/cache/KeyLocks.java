package io.stave.cache;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A reentrant lock per key, which exists only while a thread holds it or waits for it. */
final class KeyLocks {
    private final Map<CacheKey, KeyLock> locks = new ConcurrentHashMap<>();
    private final AtomicLong ranks = new AtomicLong();

    private final class KeyLock {
        final ReentrantLock lock = new ReentrantLock();
        final long rank = ranks.incrementAndGet();
        final CacheKey key;
        int users;

        KeyLock(CacheKey key) {
            this.key = key;
        }
    }

    <T extends @Nullable Object> T locked(CacheKey key, Supplier<T> work) {
        KeyLock held = reference(key);
        held.lock.lock();
        try {
            return work.get();
        } finally {
            release(held);
        }
    }

    /** Locks many keys. Keys have no order, so deadlocks are avoided by taking the locks in order of creation. */
    void locked(Collection<CacheKey> keys, Runnable work) {
        List<KeyLock> held = keys.stream()
                .map(this::reference)
                .sorted(Comparator.comparingLong(each -> each.rank))
                .toList();
        held.forEach(each -> each.lock.lock());
        try {
            work.run();
        } finally {
            held.forEach(this::release);
        }
    }

    private KeyLock reference(CacheKey key) {
        return locks.compute(key, (same, existing) -> {
            KeyLock lock = existing == null ? new KeyLock(key) : existing;
            lock.users++;
            return lock;
        });
    }

    private void release(KeyLock held) {
        held.lock.unlock();
        KeyLock unused = locks.computeIfPresent(held.key, (same, lock) -> --lock.users == 0 ? null : lock);
    }
}
