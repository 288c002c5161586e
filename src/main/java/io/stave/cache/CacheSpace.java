package io.stave.cache;

import static io.stave.cache.StoredEntry.NEVER;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.KeySpace;
import io.stave.Range;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import io.stave.cache.CacheIndex.Node;
import io.stave.cache.Serialization.UnreadableException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The storage of one cache: a key space with a size limit and expiry. An entry that is corrupt or cannot be decoded is
 * treated as a miss and removed.
 *
 * <p>Writers take their {@linkplain #locks key's lock}, then the read lock of {@code clearing}. Reads, eviction and
 * cleanup take neither, and delete only the version that they saw.
 */
final class CacheSpace {

    /** Cache writes do not wait for an fsync. */
    static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);

    /** The generation of a write that applies even if the cache was just cleared. */
    static final long ANY_GENERATION = -1;

    /** A deadline is not moved by less than this, or than 1/64 of the duration if that is smaller. */
    private static final long DEADLINE_TOLERANCE_MILLIS = 1000;

    /**
     * The store may use a custom clock, so expiry is also checked against the store once every this many operations.
     */
    private static final int EXPIRY_PROBE_INTERVAL = 64;

    final KeyLocks locks = new KeyLocks();

    private final Stave store;
    private final KeySpace space;
    private final long maxBytes;
    private final Serialization serialization;
    private final CacheKeys keys;
    private final CacheIndex index = new CacheIndex();
    private final Set<ByteBuffer> restoredFamilies = ConcurrentHashMap.newKeySet();
    private final ReentrantLock restoring = new ReentrantLock();
    private final ReadWriteLock clearing = new ReentrantReadWriteLock();
    private final AtomicInteger generation = new AtomicInteger();
    private final AtomicInteger operations = new AtomicInteger();
    private final LongAdder evictions = new LongAdder();

    /** A value that was found, which may be a cached null. */
    record Hit(@Nullable Object value, StoredEntry entry) {}

    /** Opens a cache. With a size limit, this scans its entries. See {@link CacheKeys} for {@code iterable}. */
    CacheSpace(Stave store, String name, CacheOptions options, @Nullable ClassLoader loader, boolean iterable) {
        this.store = store;
        this.space = space(store, name);
        this.maxBytes = options.maxBytes();
        this.serialization = new Serialization(options, loader);
        this.keys = new CacheKeys(serialization, iterable);
        long unused = store.deleteRange(space.key(new byte[0]), space.key(CacheKeys.FIRST_DURABLE_ID), UNSYNCED);
        if (isLimited()) {
            indexInWriteOrder();
        }
    }

    private static KeySpace space(Stave store, String name) {
        return store.space("cache/" + name);
    }

    /** Deletes the entries of a cache that is not open. */
    static void destroy(Stave store, String name) {
        long unused = store.deletePrefix(space(store, name).key(new byte[0]), UNSYNCED);
    }

    private boolean isLimited() {
        return maxBytes != Long.MAX_VALUE;
    }

    private boolean isIndexed(CacheKey key) {
        return isLimited() || key.isOpaque();
    }

    private void indexInWriteOrder() {
        List<Node> nodes = new ArrayList<>();
        forEachId(space.range(null, CacheKeys.END_OF_ENTRIES), id -> {
            try (BlobReader value = store.openReader(space.key(id))) {
                if (value != null && id.length + value.size() <= maxBytes) {
                    nodes.add(new Node(id, value.version(), value.size(), StoredEntry.millis(value.expiry())));
                } else {
                    boolean unused = delete(id);
                }
            } catch (CorruptionException e) {
                boolean unused = delete(id);
            }
        });
        nodes.sort(Comparator.comparingLong(node -> node.version));
        nodes.forEach(node -> discard(index.add(node, null)));
        evictToLimit();
    }

    // ---- keys

    /** Converts an application's key, or throws {@link IllegalArgumentException} if it cannot be one. */
    CacheKey key(@Nullable Object key) {
        CacheKey converted = keys.of(key);
        if (converted.isOpaque()) {
            byte[] family = CacheKeys.familyPrefix(converted);
            if (!restoredFamilies.contains(ByteBuffer.wrap(family))) {
                restore(family);
            }
        }
        return converted;
    }

    private void restore(byte[] family) {
        restoring.lock();
        try {
            if (restoredFamilies.contains(ByteBuffer.wrap(family))) {
                return;
            }
            forEachId(space.prefix(family), id -> {
                StoredEntry entry = read(id);
                if (entry != null) {
                    try {
                        Node node = new Node(id, entry.version(), entry.length(), entry.expiry());
                        discard(index.restore(node, keys.restore(entry)));
                    } catch (UnreadableException e) {
                        discard(entry); // an eviction could never find it
                    }
                }
            });
            restoredFamilies.add(ByteBuffer.wrap(family));
        } finally {
            restoring.unlock();
        }
    }

    /** Opens a cursor for {@link #nextKey}. */
    Range.Cursor<byte[]> ids() {
        return space.range(null, CacheKeys.END_OF_ENTRIES).keys();
    }

    /** Returns the application's next key, or null at the end. Removes entries whose key is no longer valid. */
    <K> @Nullable K nextKey(Range.Cursor<byte[]> ids, Class<K> type) {
        for (byte[] id = nextId(ids); id != null; id = nextId(ids)) {
            StoredEntry entry = read(id);
            if (entry != null) {
                try {
                    Object key = keys.decode(entry);
                    if (type.isInstance(key) && Arrays.equals(id, currentId(key(key)))) {
                        return type.cast(key);
                    }
                    discard(entry);
                } catch (UnreadableException | IllegalArgumentException e) {
                    discard(entry);
                }
            }
        }
        return null;
    }

    private void forEachId(Range range, Consumer<byte[]> action) {
        try (Range.Cursor<byte[]> ids = range.keys()) {
            for (byte[] id = nextId(ids); id != null; id = nextId(ids)) {
                action.accept(id);
            }
        }
    }

    private byte @Nullable [] nextId(Range.Cursor<byte[]> ids) {
        while (true) {
            try {
                return ids.hasNext() ? ids.next() : null;
            } catch (CorruptionException e) {
                byte[] damaged = ids.skipDamage();
                boolean unused = damaged != null && delete(damaged);
            }
        }
    }

    private byte[] currentId(CacheKey key) {
        Node node = key.isOpaque() ? index.find(key) : null;
        return node == null ? key.id() : node.id;
    }

    // ---- reads

    /** Returns the value of a key if it can be decoded and is null or of the given type. */
    @Nullable
    Hit get(CacheKey key, Class<?> type, boolean countsAsUse) {
        StoredEntry entry = find(key, countsAsUse);
        if (entry == null) {
            return null;
        }
        try {
            Object value = serialization.decode(entry.value());
            if (value == null || type.isInstance(value)) {
                return new Hit(value, entry);
            }
        } catch (UnreadableException e) {
            // Written by another version of the application. Treat it like a value of the wrong type.
        }
        discard(entry);
        return null;
    }

    @Nullable
    StoredEntry find(CacheKey key, boolean countsAsUse) {
        if (!isIndexed(key)) {
            return read(key.id());
        }
        dropExpired(false);
        while (true) {
            Node node = index.find(key);
            byte[] id = node == null ? key.id() : node.id;
            StoredEntry entry = read(id);
            if (entry != null) {
                if (node != null && countsAsUse && isLimited()) {
                    index.markUsed(node);
                }
                return entry;
            }
            index.remove(node);
            // A concurrent put of an equal opaque key may have moved the entry to another ID.
            if (!key.isOpaque() || index.find(key) == null) {
                return null;
            }
        }
    }

    /** Whether the store has a record for a key. Reads no value, and so does not notice a deadline that has passed. */
    boolean hasRecord(CacheKey key) {
        byte[] id = currentId(key);
        while (!exists(id)) {
            // A concurrent put of an equal opaque key may have moved the entry to another ID.
            byte[] moved = currentId(key);
            if (Arrays.equals(id, moved)) {
                return false;
            }
            id = moved;
        }
        return true;
    }

    /** Overlaps the disk reads of entries that are about to be looked up. */
    void prefetch(Collection<CacheKey> wanted) {
        store.prefetch(wanted.stream().map(key -> space.key(key.id())).toList());
    }

    private @Nullable StoredEntry read(byte[] id) {
        try {
            Entry record = space.getEntry(id);
            if (record == null) {
                return null;
            }
            StoredEntry entry = new StoredEntry(record);
            if (entry.deadline() != NEVER) {
                entry.applyDeadline(space.get(CacheKeys.deadlineId(id)));
                if (entry.deadline() <= System.currentTimeMillis()) {
                    discard(entry);
                    return null;
                }
            }
            return entry;
        } catch (CorruptionException e) {
            boolean unused = delete(id);
            return null;
        }
    }

    // ---- writes

    byte[] encode(@Nullable Object value) {
        return serialization.encode(value);
    }

    /** Prevents in-flight loads from storing their values. */
    void cancelLoads() {
        clearing.writeLock().lock();
        try {
            generation.incrementAndGet();
        } finally {
            clearing.writeLock().unlock();
        }
    }

    /**
     * Changes with each {@link #clear} and {@link #cancelLoads}. Read it before loading a value, and pass it to
     * {@link #put}.
     */
    long generation() {
        return Integer.toUnsignedLong(generation.get());
    }

    /**
     * Stores a value. The caller must hold the key's lock. If the value does not fit in the cache or on disk, the
     * previous one is removed instead. Does nothing and returns false if the cache was cleared after generation
     * {@code loadedIn}.
     */
    boolean put(CacheKey key, byte[] value, Lifetime lifetime, long loadedIn) {
        byte[] record = StoredEntry.encode(key.serialized(), value, lifetime.deadline());
        clearing.readLock().lock();
        try {
            if (loadedIn != ANY_GENERATION && loadedIn != generation()) {
                return false;
            } else if ((long) key.id().length + record.length > maxBytes) {
                boolean unused = remove(key);
                evictions.increment();
                return true;
            }
            long version = space.put(key.id(), record, lifetime.options());
            if (isIndexed(key)) {
                Node node = new Node(key.id(), version, record.length, lifetime.expiry());
                discard(index.add(node, key.isOpaque() ? key.stripped() : null));
                dropExpired(index.bytes() > maxBytes);
                evictToLimit();
            }
        } catch (StoreFullException e) {
            boolean unused = remove(key);
        } catch (IllegalArgumentException e) {
            boolean unused = remove(key); // the store rejected the value, and the previous one is stale
            throw e;
        } finally {
            clearing.readLock().unlock();
        }
        return true;
    }

    /** Makes an entry that was just read expire after a duration from now, or never if that is null. */
    void extend(CacheKey key, StoredEntry entry, @Nullable Duration duration) {
        Lifetime next = Lifetime.extensible(duration);
        long change = next.deadline() - Math.min(entry.deadline(), entry.expiry());
        long tolerance = Math.min(DEADLINE_TOLERANCE_MILLIS, (next.expiry() - next.deadline()) / 64);
        if (change >= 0 && change <= tolerance) {
            return;
        }
        if (entry.deadline() != NEVER && next.deadline() <= entry.expiry()) {
            try {
                long unused = space.put(
                        CacheKeys.deadlineId(entry.id()),
                        entry.encodeDeadline(next.deadline()),
                        Lifetime.remainderOf(entry).options());
            } catch (StoreFullException e) {
                boolean unused = remove(key);
            }
            return;
        }
        boolean unused = locks.locked(key, () -> {
            long before = generation();
            StoredEntry current = find(key, false);
            return current != null && current.version() == entry.version() && put(key, entry.value(), next, before);
        });
    }

    /** Returns whether the store had an entry for the key. */
    boolean remove(CacheKey key) {
        return locks.locked(key, () -> {
            Node node = isIndexed(key) ? index.find(key) : null;
            boolean existed = delete(node == null ? key.id() : node.id);
            if (node != null) {
                index.remove(node);
            }
            return existed;
        });
    }

    /** Excludes {@link #restore}, which would otherwise index entries that are being deleted. */
    void clear() {
        restoring.lock();
        try {
            clearing.writeLock().lock();
            try {
                generation.incrementAndGet();
                long unused = store.deletePrefix(space.key(new byte[0]), UNSYNCED);
                index.clear();
            } finally {
                clearing.writeLock().unlock();
            }
        } finally {
            restoring.unlock();
        }
    }

    // ---- eviction and cleanup

    private void evictToLimit() {
        for (Node eldest = index.evict(maxBytes); eldest != null; eldest = index.evict(maxBytes)) {
            if (delete(eldest.id, eldest.version)) {
                evictions.increment();
            }
        }
    }

    /** Drops expired entries from the index. The store reclaims their disk space by itself. */
    private void dropExpired(boolean force) {
        Node next = index.nextToExpire();
        if (next != null
                && (force
                        || next.expiry <= System.currentTimeMillis()
                        || operations.incrementAndGet() % EXPIRY_PROBE_INTERVAL == 0)) {
            for (; next != null && !exists(next.id); next = index.nextToExpire()) {
                index.remove(next);
            }
        }
    }

    private boolean exists(byte[] id) {
        try {
            return store.contains(space.key(id));
        } catch (CorruptionException e) {
            boolean unused = delete(id);
            return false;
        }
    }

    private void discard(StoredEntry entry) {
        boolean unused = delete(entry.id(), entry.version());
        index.remove(entry.id(), entry.version());
    }

    private void discard(@Nullable Node replaced) {
        boolean unused = replaced != null && delete(replaced.id, replaced.version);
    }

    private boolean delete(byte[] id, long version) {
        try {
            boolean deleted = store.delete(space.key(id), version, UNSYNCED) != Stave.NO_VERSION;
            if (deleted) {
                deleteDeadline(id);
            }
            return deleted;
        } catch (CorruptionException e) {
            return delete(id);
        }
    }

    private boolean delete(byte[] id) {
        boolean deleted = space.delete(id, UNSYNCED) != Stave.NO_VERSION;
        deleteDeadline(id);
        return deleted;
    }

    private void deleteDeadline(byte[] id) {
        long unused = space.delete(CacheKeys.deadlineId(id), UNSYNCED);
    }

    long evictions() {
        return evictions.sum();
    }

    /** The number of entries that take up heap. */
    int indexedEntries() {
        return index.size();
    }
}
