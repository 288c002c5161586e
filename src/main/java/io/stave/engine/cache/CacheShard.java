package io.stave.engine.cache;

import java.lang.invoke.VarHandle;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A part of the cache of up to 32 MiB, which evicts by S3-FIFO (Yang et al., SOSP 2023). Each queue is a log of chunks,
 * so any mix of record lengths fills the memory without fragmenting it.
 *
 * <pre>
 *   a new key --&gt; small queue, a tenth --- not read again ---&gt; a ghost in the index
 *                      | read again                                | missed again
 *                      v                                           v
 *                 +--&gt; main queue &lt;--------------------------------+
 *   read since ---+-------+--- not read ---&gt; evicted
 * </pre>
 *
 * A scan or a burst of uniform reads passes through the small queue, and leaves the main one alone.
 *
 * <p><b>Readers take no lock.</b> An entry is written before its slot, and its slot is changed before its chunk is
 * reused. Before the writer overwrites anything that a reader may have found, it changes {@link #version}. A reader
 * accepts its copy only if the version was even and has stayed the same.
 */
final class CacheShard {

    private static final int OFFSET_BITS = Integer.numberOfTrailingZeros(Chunk.MAX_BYTES / Long.BYTES);

    static final int MAX_CHUNKS = 1 << (CacheIndex.POSITION_BITS - OFFSET_BITS);

    private static final int SMALL_SHARE = 10;

    /** An insertion may take one chunk, and the next eviction needs another for its survivors. */
    private static final int RESERVE = 2;

    /** Limits the work of one insertion. If that frees nothing, a later one continues. */
    private static final int MAX_EVICTIONS = 2;

    private static final int READ_ATTEMPTS = 3;

    private final CacheMemory memory;
    private final @Nullable Chunk[] chunks;
    private volatile @Nullable CacheIndex index;

    /** Odd during a change that readers must not see. */
    private volatile int version;

    private final AtomicBoolean writing = new AtomicBoolean();

    // Guarded by writing.
    private final ArrayDeque<Chunk> small = new ArrayDeque<>();
    private final ArrayDeque<Chunk> main = new ArrayDeque<>();
    private final ArrayDeque<Chunk> free = new ArrayDeque<>();
    private int owned;

    /** Stays set if an error ends a change halfway. */
    private boolean inconsistent;

    CacheShard(CacheMemory memory, int maxChunks) {
        this.memory = memory;
        this.chunks = new Chunk[maxChunks];
    }

    // ---- readers

    boolean get(long hash, long label, byte[] into, int length) {
        for (int attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
            int before = version;
            CacheIndex current = index;
            int at = current == null ? CacheIndex.ABSENT : current.find(hash);
            if (current == null || at == CacheIndex.ABSENT) {
                return false;
            }
            long slot = current.get(at);
            Chunk chunk = chunkIfValid(slot, length);
            boolean found = chunk != null && chunk.read(offset(slot), hash, label, into, length);
            VarHandle.acquireFence(); // keeps the copy before the second read of the version
            if (version == before && before % 2 == 0) {
                if (found) {
                    current.touch(at, slot);
                }
                return found;
            }
            Thread.onSpinWait();
        }
        return false;
    }

    long prefetch(long hash) {
        CacheIndex current = index;
        return current == null ? 0 : current.get(current.home(hash));
    }

    boolean contains(long hash, long label) {
        CacheIndex current = index;
        int at = current == null ? CacheIndex.ABSENT : current.find(hash);
        if (current == null || at == CacheIndex.ABSENT) {
            return false;
        }
        long slot = current.get(at);
        Chunk chunk = chunkIfValid(slot, 0);
        return chunk != null && chunk.label(offset(slot)) == label;
    }

    boolean containsKey(long hash) {
        CacheIndex current = index;
        return current != null && current.find(hash) != CacheIndex.ABSENT;
    }

    /** A reader that races with the writer may take any bytes for a slot. */
    private @Nullable Chunk chunkIfValid(long slot, int length) {
        int number = CacheIndex.position(slot) >>> OFFSET_BITS;
        return number < chunks.length && offset(slot) + Chunk.size(length) <= memory.chunkBytes ? chunks[number] : null;
    }

    private static int offset(long slot) {
        return (CacheIndex.position(slot) & ((1 << OFFSET_BITS) - 1)) * Long.BYTES;
    }

    private static int position(Chunk chunk, int offset) {
        return (chunk.number << OFFSET_BITS) | (offset / Long.BYTES);
    }

    // ---- the writer

    /** Does nothing if another thread is writing. */
    void put(long hash, long label, byte[] record, boolean wasRead, RecordCache.Host host) {
        if (!writing.compareAndSet(false, true)) {
            return;
        }
        try {
            if (inconsistent) {
                clear();
            }
            inconsistent = true;
            if (!overwrite(hash, label, record, wasRead)) {
                CacheIndex current = makeRoom(host);
                if (current != null) {
                    append(current, hash, label, record, wasRead);
                }
            }
            inconsistent = false;
        } catch (OutOfMemoryError e) {
            // The get has its record, and the next writer starts afresh (I22).
        } finally {
            writing.set(false);
        }
    }

    /** Reuses the key's entry if it has the same size, as after most merges. That evicts nothing. */
    private boolean overwrite(long hash, long label, byte[] record, boolean wasRead) {
        CacheIndex current = index;
        int at = current == null ? CacheIndex.ABSENT : current.find(hash);
        if (current == null || at == CacheIndex.ABSENT) {
            return false;
        }
        long slot = current.get(at);
        Chunk chunk = chunkIfValid(slot, record.length);
        if (chunk == null || chunk.entrySize(offset(slot)) != Chunk.size(record.length)) {
            return false;
        }
        beginChange();
        chunk.write(offset(slot), hash, label, record);
        endChange();
        if (wasRead) {
            current.touch(at, slot);
        }
        return true;
    }

    private void append(CacheIndex current, long hash, long label, byte[] record, boolean wasRead) {
        int at = current.find(hash);
        long old = at == CacheIndex.ABSENT ? 0 : current.get(at);
        Chunk oldChunk = at == CacheIndex.ABSENT ? null : chunkIfValid(old, 0);
        int size = Chunk.size(record.length);
        Chunk tail = tail(oldChunk == null ? current.isGhost(hash) : oldChunk.isMain, size);
        tail.write(tail.used, hash, label, record);
        long slot = CacheIndex.slot(hash, CacheIndex.frequency(old), position(tail, tail.used));
        tail.used += size;
        if (at == CacheIndex.ABSENT) {
            current.insert(slot);
        } else {
            current.set(at, slot);
            if (wasRead) {
                current.touch(at, slot);
            }
        }
    }

    /** Returns the newest chunk of a queue, which is a free one if the last has no room for an entry of this size. */
    private Chunk tail(boolean isMain, int size) {
        ArrayDeque<Chunk> queue = isMain ? main : small;
        Chunk tail = queue.peekLast();
        if (tail == null || tail.used + size > memory.chunkBytes) {
            tail = free.removeLast();
            tail.used = 0;
            tail.isMain = isMain;
            queue.add(tail);
        }
        return tail;
    }

    /** Returns the index once it and the queues have room for another entry, or null if that takes too long. */
    private @Nullable CacheIndex makeRoom(RecordCache.Host host) {
        CacheIndex current = index;
        for (int evictions = 0; ; evictions++) {
            int slots = current == null ? CacheIndex.MIN_SLOTS : current.wantedSlots();
            int pages = CacheIndex.pagesFor(slots, memory.chunkBytes);
            if (grow(RESERVE + pages - (current == null ? 0 : current.pages.length), host)) {
                return current != null && slots == current.slots ? current : resize(current, slots, pages);
            }
            boolean isFull = owned == chunks.length || memory.hasRunOut();
            if (current == null || !isFull || evictions == MAX_EVICTIONS || (small.isEmpty() && main.isEmpty())) {
                return null;
            }
            evict(current);
        }
    }

    /** Takes new memory until this many chunks are free, and returns whether they are. */
    private boolean grow(int needed, RecordCache.Host host) {
        while (free.size() < needed && owned < chunks.length) {
            Chunk chunk = memory.take(owned, host);
            if (chunk == null) {
                break;
            }
            chunks[owned++] = chunk;
            free.add(chunk);
        }
        return free.size() >= needed;
    }

    /** Frees the oldest chunk of a queue. Its entries that have been read move to the end of the main queue. */
    private void evict(CacheIndex current) {
        boolean fromSmall = main.isEmpty() || small.size() * SMALL_SHARE > small.size() + main.size();
        Chunk victim = fromSmall ? small.remove() : main.remove();
        for (int offset = 0; offset < victim.used; offset += victim.entrySize(offset)) {
            long hash = victim.hash(offset);
            int at = current.find(hash);
            long slot = at == CacheIndex.ABSENT ? 0 : current.get(at);
            if (at == CacheIndex.ABSENT || CacheIndex.position(slot) != position(victim, offset)) {
                continue; // replaced by an entry of another size
            }
            if (CacheIndex.frequency(slot) > 0) {
                Chunk tail = tail(true, victim.entrySize(offset));
                victim.copy(offset, tail, tail.used);
                current.set(at, CacheIndex.slot(hash, CacheIndex.frequency(slot) - 1, position(tail, tail.used)));
                tail.used += victim.entrySize(offset);
            } else {
                current.remove(at);
                if (fromSmall) {
                    current.addGhost(hash);
                }
            }
        }
        beginChange();
        endChange();
        free.add(victim);
    }

    /** Rebuilds the index in its own pages, so that it never needs the memory twice. Lookups miss meanwhile. */
    private CacheIndex resize(@Nullable CacheIndex old, int slots, int pageCount) {
        long[] used = old == null ? new long[0] : old.toArray();
        Chunk[] pages = new Chunk[pageCount];
        beginChange();
        if (old != null) {
            Collections.addAll(free, old.pages);
        }
        for (int i = 0; i < pageCount; i++) {
            pages[i] = free.removeLast();
        }
        CacheIndex resized = new CacheIndex(pages, memory.chunkBytes, slots);
        for (long slot : used) {
            resized.insert(slot);
        }
        index = resized;
        endChange();
        return resized;
    }

    private void clear() {
        beginChange();
        index = null;
        endChange();
        small.clear();
        main.clear();
        free.clear();
        for (int i = 0; i < owned; i++) {
            free.add(Objects.requireNonNull(chunks[i]));
        }
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer at a time
    private void beginChange() {
        version |= 1;
        VarHandle.storeStoreFence(); // keeps the change after it
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer at a time
    private void endChange() {
        version++;
    }
}
