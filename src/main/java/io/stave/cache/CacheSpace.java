package io.stave.cache;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.KeySpace;
import io.stave.Range;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A key space whose length is limited, with a lock for each key. What cannot be read is as good as absent. */
final class CacheSpace {

    /** How a cache writes: nobody waits for a disk. */
    static final WriteOptions UNFORCED = WriteOptions.defaults().durability(Durability.OS);

    private static final KeyLock NOBODY = new KeyLock();

    private final Stave store;
    private final KeySpace space;
    private final long maxBytes;
    private final Map<ByteBuffer, KeyLock> locks = new ConcurrentHashMap<>();
    private final LongAdder evictions = new LongAdder();

    /**
     * The lengths of all entries, the one first that was not read for longest; empty without a limit. An entry may
     * stand here that has gone, until it is asked for or evicted, but none is missing. Guarded by itself, like the sum.
     */
    private final LinkedHashMap<ByteBuffer, Long> lengths = new LinkedHashMap<>(16, 0.75f, true);

    private long bytes;

    /** With a limit, this reads what the space holds already. */
    CacheSpace(Stave store, String name, long maxBytes) {
        this.store = store;
        this.space = store.space(name);
        this.maxBytes = maxBytes;
        if (isLimited()) {
            try (Range.Cursor<byte[]> keys = keys()) {
                for (byte[] key : keys) {
                    count(key);
                }
            }
        }
    }

    private boolean isLimited() {
        return maxBytes != Long.MAX_VALUE;
    }

    private void count(byte[] key) {
        try (BlobReader value = store.openReader(space.key(key))) {
            if (value != null) {
                count(key, value.size());
            }
        } catch (CorruptionException e) {
            remove(key);
        }
    }

    private static final class KeyLock extends ReentrantLock {
        private static final long serialVersionUID = 1L;

        private int users;
    }

    /** Does what no other thread may do with this key at the same time. It may do so again, and use other keys. */
    <T extends @Nullable Object> T locked(byte[] key, Supplier<T> work) {
        ByteBuffer name = ByteBuffer.wrap(key);
        KeyLock lock = lock(name);
        try {
            return work.get();
        } finally {
            unlock(name, lock);
        }
    }

    /** The same for many keys; in order, so that two threads never wait for each other. */
    void locked(Collection<byte[]> keys, Runnable work) {
        TreeMap<ByteBuffer, KeyLock> held = new TreeMap<>();
        keys.forEach(key -> held.put(ByteBuffer.wrap(key), NOBODY));
        try {
            held.replaceAll((name, none) -> lock(name));
            work.run();
        } finally {
            held.forEach((name, lock) -> {
                if (lock != NOBODY) {
                    unlock(name, lock);
                }
            });
        }
    }

    private KeyLock lock(ByteBuffer name) {
        KeyLock lock = locks.compute(name, (same, there) -> {
            KeyLock found = there == null ? new KeyLock() : there;
            found.users++;
            return found;
        });
        lock.lock();
        return lock;
    }

    private void unlock(ByteBuffer name, KeyLock lock) {
        lock.unlock();
        KeyLock unused = locks.computeIfPresent(name, (same, there) -> --there.users == 0 ? null : there);
    }

    byte @Nullable [] get(byte[] key) {
        byte[] value;
        try {
            value = space.get(key);
        } catch (CorruptionException e) {
            remove(key);
            return null;
        }
        if (isLimited()) {
            boolean counted;
            synchronized (lengths) {
                counted = lengths.get(ByteBuffer.wrap(key)) != null; // and moves it to the end
            }
            if (counted && value == null) {
                boolean unused = locked(key, () -> contains(key) || forget(key));
            }
        }
        return value;
    }

    boolean contains(byte[] key) {
        return store.contains(space.key(key));
    }

    /** Puts a value, or removes the one before it where the disk is full. The caller has the lock of the key. */
    void put(byte[] key, byte[] value, WriteOptions how) {
        try {
            long unused = space.put(key, value, how);
        } catch (StoreFullException e) {
            boolean unused = remove(key);
            return;
        }
        if (isLimited()) {
            count(key, value.length);
        }
    }

    private void count(byte[] key, long valueLength) {
        long length = key.length + valueLength;
        List<ByteBuffer> evicted = new ArrayList<>();
        synchronized (lengths) {
            Long before = lengths.put(ByteBuffer.wrap(key), length);
            bytes += length - (before == null ? 0 : before);
            Iterator<Map.Entry<ByteBuffer, Long>> eldest = lengths.entrySet().iterator();
            while (bytes > maxBytes) {
                Map.Entry<ByteBuffer, Long> next = eldest.next();
                bytes -= next.getValue();
                evicted.add(next.getKey());
                eldest.remove();
            }
        }
        for (ByteBuffer next : evicted) {
            if (space.delete(next.array(), UNFORCED) != Stave.NO_VERSION) {
                evictions.increment();
            }
        }
    }

    private boolean forget(byte[] key) {
        synchronized (lengths) {
            Long length = lengths.remove(ByteBuffer.wrap(key));
            bytes -= length == null ? 0 : length;
            return length != null;
        }
    }

    /** Returns whether the key was there. */
    boolean remove(byte[] key) {
        return locked(key, () -> {
            boolean there = space.delete(key, UNFORCED) != Stave.NO_VERSION;
            boolean unused = forget(key);
            return there;
        });
    }

    void expire(byte[] key, @Nullable Instant expiry) {
        long unused = store.setExpiry(space.key(key), expiry, UNFORCED);
    }

    void clear() {
        // In this order nothing is left in the space that is not counted.
        synchronized (lengths) {
            lengths.clear();
            bytes = 0;
        }
        long unused = store.deletePrefix(space.key(new byte[0]), UNFORCED);
    }

    Range.Cursor<byte[]> keys() {
        return space.range(null, null).keys();
    }

    long evictions() {
        return evictions.sum();
    }
}
