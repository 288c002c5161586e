package io.stave.engine.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.SpareMemory;
import io.stave.engine.lock.Mutex;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the records that are read often in a limited amount of off-heap memory, for one store or for several.
 *
 * <p>An entry is found by the <i>hash</i> of its key, and has a <i>label</i> that identifies its bytes. A lookup names
 * the label that it wants, so nothing is ever invalidated (I24). A key has at most one entry, and keeps its frequency
 * when a write or a merge gives it another label.
 *
 * <pre>
 *   hash --&gt; {@link CacheShard} --&gt; {@link CacheIndex} --&gt; an entry in a {@link Chunk} &lt;-- {@link CacheMemory}
 * </pre>
 *
 * <p>Thread-safe. Lookups take no lock. An insertion is skipped if it would have to wait for another.
 */
public final class RecordCache {

    /** A longer record fills whole pages, so the page cache holds it almost as well. */
    public static final int MAX_RECORD = 32 << 10;

    private static final int PAGE = 4096;
    private static final int MIN_CHUNK = 512;

    /** A small cache has about this many chunks. */
    private static final int FEW_CHUNKS = 64;

    /** Selects the shard. The index uses the other bits. */
    private static final long SHARD_MASK = (1L << CacheIndex.HASH_SHIFT) - 1;

    private static final Mutex USERS = new Mutex();

    /** The caches that have a name and a user. */
    @GuardedBy("USERS")
    private static final List<RecordCache> NAMED = new ArrayList<>();

    /** The store on whose behalf the cache grows. */
    public interface Host {
        /** See {@link io.stave.engine.io.StoreDirectory#allocate}. */
        Mapping allocate(long bytes);

        /** Reports that the cache has stopped growing at this size. Called once per cache. */
        void outOfMemory(long bytes, @Nullable Throwable cause);
    }

    private final @Nullable String name;
    private final long limit;
    private final int maxRecord;
    private final CacheMemory memory;
    private final CacheShard[] shards;

    @GuardedBy("USERS")
    private int users;

    /**
     * Plans for no more than the machine has, since each shard keeps a few chunks for itself.
     *
     * @param capacity the most memory that the process could ever take
     * @param available returns what it may take now
     */
    RecordCache(@Nullable String name, long limit, long capacity, LongSupplier available) {
        this.name = name;
        this.limit = limit;
        long planned = Math.max(PAGE, Math.min(limit, capacity));
        int chunkBytes = (int) Math.max(MIN_CHUNK, Math.min(Chunk.MAX_BYTES, Long.highestOneBit(planned / FEW_CHUNKS)));
        long chunks = planned / PAGE * PAGE / chunkBytes;
        this.maxRecord = Math.min(MAX_RECORD, chunkBytes - Chunk.ENTRY_HEADER);
        this.shards = new CacheShard[(int) ((chunks - 1) / CacheShard.MAX_CHUNKS + 1)];
        int chunksPerShard = (int) (chunks / shards.length);
        this.memory = new CacheMemory(chunkBytes, (long) chunksPerShard * shards.length, available);
        Arrays.setAll(shards, i -> new CacheShard(memory, chunksPerShard));
    }

    /**
     * Returns the cache with this name and limit, or a new one. The caller must {@link #release} it once.
     *
     * @param name null for a cache that is not shared
     */
    public static RecordCache acquire(@Nullable String name, long limit) {
        long capacity = SpareMemory.SYSTEM.capacity();
        USERS.lock();
        try {
            RecordCache cache = name == null ? null : find(name, limit);
            if (cache == null) {
                cache = new RecordCache(name, limit, capacity, SpareMemory.SYSTEM::available);
                if (name != null) {
                    NAMED.add(cache);
                }
            }
            cache.users++;
            return cache;
        } finally {
            USERS.unlock();
        }
    }

    @GuardedBy("USERS")
    private static @Nullable RecordCache find(String name, long limit) {
        for (RecordCache cache : NAMED) {
            if (name.equals(cache.name) && cache.limit == limit) {
                return cache;
            }
        }
        return null;
    }

    /** Frees the memory if this was the last user. No call of this user may be running or follow (I9). */
    public void release() {
        USERS.lock();
        try {
            if (--users > 0) {
                return;
            }
            NAMED.remove(this);
        } finally {
            USERS.unlock();
        }
        memory.free();
    }

    /**
     * Copies a key's entry if that has this label and length, and counts the access.
     *
     * @return false if it has none. The content of {@code into} is then undefined
     */
    public boolean get(long hash, long label, byte[] into, int length) {
        return length <= maxRecord && shard(hash).get(hash, label, into, length);
    }

    /**
     * Starts to load a key's slot into the CPU cache. The caller must keep the result, or the load is optimized away.
     */
    public long prefetch(long hash) {
        return shard(hash).prefetch(hash);
    }

    /** Whether {@link #get} would probably succeed. Does not count as an access. */
    public boolean contains(long hash, long label) {
        return shard(hash).contains(hash, label);
    }

    /** Whether a key probably has an entry, with any label. */
    public boolean containsKey(long hash) {
        return shard(hash).containsKey(hash);
    }

    /** Offers a record that {@link #get} has not found. It replaces the key's earlier one. */
    public void add(long hash, long label, byte[] record, Host host) {
        if (record.length <= maxRecord) {
            shard(hash).put(hash, label, record, true, host);
        }
    }

    /** Like {@link #add}, for a record that was not read: its key's frequency stays as it is. */
    public void replace(long hash, long label, byte[] record, Host host) {
        if (record.length <= maxRecord) {
            shard(hash).put(hash, label, record, false, host);
        }
    }

    private CacheShard shard(long hash) {
        return shards[(int) (((hash & SHARD_MASK) * shards.length) >>> CacheIndex.HASH_SHIFT)];
    }

    /** The off-heap memory that it has taken so far. */
    public long bytes() {
        return memory.bytes();
    }

    public long limit() {
        return limit;
    }
}
