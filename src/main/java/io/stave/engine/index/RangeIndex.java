package io.stave.engine.index;

import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.lock.Mutex;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The keys of the ranges that are scanned often, in {@link Leaf leaves} that cover disjoint intervals. A scan that
 * starts in a leaf costs one seek. In a gap it merges the segments, and now and then fills leaves ({@link FillPacer}).
 *
 * <p>A leaf must never lack a key that a read can see. So:
 *
 * <ul>
 *   <li>The write leader adds a key before its group is visible, and removes it afterwards.
 *   <li>A {@link Fill} collects the writes to its interval while it scans, and applies them before it is installed.
 *   <li>Sweeps leave the index alone, so they cannot remove a key that was put again. Scans drop expired keys instead,
 *       and the leaf then no longer serves earlier times.
 * </ul>
 *
 * <p><b>Locking.</b> Lookups take no lock. Changes require the publication lock, for which scans never wait: they skip
 * the change if it is busy (I11).
 *
 * <p><b>Eviction.</b> Any leaf can be dropped at any time. That happens to one that is only written, and under memory
 * pressure to one that has not been read since the last pass of a clock hand.
 */
public final class RangeIndex implements IndexMemory.User {

    /** After this many changes without a scan, keeping a leaf has cost as much as filling it again would. */
    private static final int MAX_UNREAD_CHANGES = 256;

    /** After this many writes without any scan, the whole index is dropped, since each write has to search it. */
    private static final int MAX_UNREAD_WRITES = 1 << 22;

    private static final int MAX_EVICTION_STEPS = 64;
    private static final int MAX_FILL_CHANGES = 4096;
    private static final int LOCK_SPINS = 200;

    /** Holds the current leaf of one interval, so that a change of its keys need not touch the map. */
    private static final class Slot {
        volatile Leaf leaf;

        // Scans write these without a lock, since they only guide eviction.
        int unreadChanges;
        boolean referenced = true;

        Slot(Leaf leaf, int unreadChanges) {
            this.leaf = leaf;
            this.unreadChanges = unreadChanges;
        }
    }

    private final Mutex lock;
    private final LongSupplier published;
    private final IndexMemory memory;
    private final int leafKeys;
    private final FillPacer pacer;

    /** By lower bound. */
    private final ConcurrentNavigableMap<byte[], Slot> slots = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);

    // Written under the lock.
    private volatile long bytes;
    private volatile long stamp;
    private volatile boolean closed;

    /** Set under the lock; its own thread may clear it at any time. */
    private volatile @Nullable Fill fill;

    /** Snapshots before this sequence may have keys that a sweep or a merge has removed since. */
    private long sweptAt;

    private int unreadWrites;
    private byte[] hand = {};

    /**
     * Creates an empty index.
     *
     * @param lock the publication lock
     * @param published returns the sequence up to which all writes are visible
     */
    public RangeIndex(Mutex lock, LongSupplier published, IndexSettings settings) {
        this.lock = lock;
        this.published = published;
        this.memory = settings.memory();
        this.leafKeys = settings.leafKeys();
        this.pacer = new FillPacer(settings.clock());
    }

    public FillPacer pacer() {
        return pacer;
    }

    /** The estimated heap that the leaves take. */
    @Override
    public long bytes() {
        return bytes;
    }

    public long limit() {
        return memory.limit();
    }

    // ---- scans

    /** Changes with every group that is published while there are leaves, and is odd during its publication. */
    public long stamp() {
        return stamp;
    }

    /** Returns the leaf with the keys from {@code bound} on, or with those just before it. Null is after all keys. */
    public @Nullable Leaf find(byte @Nullable [] bound, boolean before) {
        Map.Entry<byte[], Slot> entry =
                bound == null ? slots.lastEntry() : before ? slots.lowerEntry(bound) : slots.floorEntry(bound);
        if (entry == null) {
            return null;
        }
        Slot slot = entry.getValue();
        Leaf leaf = slot.leaf;
        byte[] to = leaf.to();
        if (to != null && (bound == null || Arrays.compareUnsigned(bound, to) >= (before ? 1 : 0))) {
            return null;
        }
        if (slot.unreadChanges != 0 || !slot.referenced || unreadWrites != 0) { // spares the cache lines
            slot.unreadChanges = 0;
            slot.referenced = true;
            unreadWrites = 0;
        }
        return leaf;
    }

    /** Drops the keys of a leaf that have expired by this time, unless a writer is busy. */
    public void dropExpired(Leaf leaf, long time) {
        if (tryLock()) {
            try {
                Slot slot = slots.get(leaf.from());
                if (slot != null) {
                    update(slot, slot.leaf.withoutExpired(time));
                }
            } catch (OutOfMemoryError e) {
                clear();
            } finally {
                lock.unlock();
            }
        }
    }

    private boolean tryLock() {
        for (int i = 0; i < LOCK_SPINS; i++) {
            if (!lock.isLocked() && lock.tryLock()) {
                return true;
            }
            Thread.onSpinWait();
        }
        return false;
    }

    // ---- fills

    /** Starts to fill the gap in which {@link #find} found no leaf. Returns null if that is not due or not possible. */
    public @Nullable Fill beginFill(byte @Nullable [] bound, boolean before) {
        if (closed || fill != null || !pacer.mayFill()) {
            return null;
        }
        long start = pacer.now();
        boolean evicts = !memory.hasRoom();
        if ((evicts && !memory.evict()) || !tryLock()) {
            pacer.filled(start, evicts);
            return null;
        }
        try {
            if (closed || fill != null || find(bound, before) != null) {
                return null;
            }
            Fill started = before ? new Fill(endBefore(bound), bound, start, evicts) : gapFrom(bound, start, evicts);
            fill = started;
            return started;
        } finally {
            lock.unlock();
        }
    }

    private byte[] endBefore(byte @Nullable [] bound) {
        Map.Entry<byte[], Slot> previous = bound == null ? slots.lastEntry() : slots.lowerEntry(bound);
        return previous == null
                ? new byte[0]
                : Objects.requireNonNull(previous.getValue().leaf.to());
    }

    private Fill gapFrom(byte @Nullable [] bound, long start, boolean evicts) {
        return new Fill(Objects.requireNonNull(bound), slots.higherKey(bound), start, evicts);
    }

    /** The filling of a gap, of which there is one at a time. Its thread scans the gap, and must then close it. */
    public final class Fill implements AutoCloseable {
        private final byte[] from;
        private final byte @Nullable [] to;
        private final long start;
        private final boolean evicted;

        /** The writes to the gap since the fill began. Guarded by the lock. */
        private final List<KeyChange> changes = new ArrayList<>();

        private boolean missedChanges;

        private Fill(byte[] from, byte @Nullable [] to, long start, boolean evicted) {
            this.from = from;
            this.to = to;
            this.start = start;
            this.evicted = evicted;
        }

        public byte[] from() {
            return from;
        }

        public byte @Nullable [] to() {
            return to;
        }

        /** How many keys to read. That leaves room for inserts in each of the resulting leaves. */
        public int wantedKeys() {
            return leafKeys + leafKeys / 2;
        }

        private void record(KeyChange change) {
            if (contains(from, to, change.key())) {
                missedChanges |= changes.size() == MAX_FILL_CHANGES || !changes.add(change);
            }
        }

        /** Installs a leaf of some part of the gap, which was scanned after the fill began. */
        public void install(Leaf scanned) {
            if (!tryLock()) {
                return;
            }
            try {
                if (!closed && !missedChanges) {
                    add(catchUp(scanned));
                }
            } catch (OutOfMemoryError e) {
                clear();
            } finally {
                lock.unlock();
            }
        }

        private Leaf catchUp(Leaf scanned) {
            Leaf leaf = scanned;
            for (KeyChange change : changes) {
                Leaf changed = contains(leaf.from(), leaf.to(), change.key()) ? leaf.with(change, true) : null;
                leaf = changed == null ? leaf : changed;
            }
            return leaf.valid(
                    new Leaf.Validity(published.getAsLong(), Math.max(published.getAsLong(), sweptAt), Long.MIN_VALUE));
        }

        @Override
        public void close() {
            fill = null;
            pacer.filled(start, evicted);
        }
    }

    private static boolean contains(byte[] from, byte @Nullable [] to, byte[] key) {
        return Arrays.compareUnsigned(from, key) <= 0 && (to == null || Arrays.compareUnsigned(key, to) < 0);
    }

    private void add(Leaf leaf) {
        memory.register(this);
        List<Leaf> parts = leaf.split(leafKeys);
        parts.forEach(part -> put(part, 0));
        joinNeighbors(parts.get(parts.size() - 1).from());
        joinNeighbors(leaf.from());
    }

    // ---- writers

    /** Called before a group becomes visible. If it returns true, the group's changes and its end must be reported. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    public boolean beginGroup() {
        assert lock.isHeldByCurrentThread();
        boolean concerned = bytes > 0 || fill != null;
        if (concerned) {
            stamp++;
        }
        return concerned;
    }

    public boolean isInGroup() {
        return (stamp & 1) != 0;
    }

    /**
     * Applies the last change of a key in a group. A put is reported before it is visible. A delete is reported
     * afterwards, and so is a put with an expiry, once more.
     */
    public void apply(KeyChange change, boolean visible) {
        assert lock.isHeldByCurrentThread() && isInGroup();
        Fill running = fill;
        if (running != null) {
            running.record(change);
        }
        Map.Entry<byte[], Slot> entry = slots.floorEntry(change.key());
        Slot slot = entry == null ? null : entry.getValue();
        Leaf changed = slot != null && slot.leaf.endsAfter(change.key()) ? slot.leaf.with(change, visible) : null;
        if (++unreadWrites > MAX_UNREAD_WRITES) {
            clear();
        } else if (slot != null && changed != null) {
            if (++slot.unreadChanges > MAX_UNREAD_CHANGES) {
                remove(slot);
            } else {
                update(slot, changed);
            }
        }
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    public void endGroup() {
        stamp++;
    }

    /** Called when an expired key leaves the keydir while a snapshot, which may still have it, is open. */
    public void sweptDuringSnapshot() {
        assert lock.isHeldByCurrentThread();
        sweptAt = published.getAsLong() + 1;
    }

    // ---- the map

    /** Replaces a leaf by one with the same bounds. */
    private void update(Slot slot, Leaf leaf) {
        long growth = leaf.bytes() - slot.leaf.bytes();
        slot.leaf = leaf;
        if (!account(growth) && growth > 0) {
            remove(slot);
            return;
        }
        List<Leaf> parts = leaf.split(leafKeys);
        for (int i = parts.size() - 1; i >= 0 && parts.size() > 1; i--) { // last to first, so that no gap appears
            put(parts.get(i), slot.unreadChanges);
        }
        if (leaf.count() == 0) {
            joinNeighbors(leaf.from());
        }
    }

    /** Keeps the gaps between fills, and the consumed head of a queue, from becoming many tiny leaves. */
    private void joinNeighbors(byte[] key) {
        Map.Entry<byte[], Slot> own = slots.floorEntry(key);
        join(own, slots.higherEntry(own.getKey()));
        join(slots.lowerEntry(own.getKey()), slots.floorEntry(key));
    }

    private void join(Map.@Nullable Entry<byte[], Slot> first, Map.@Nullable Entry<byte[], Slot> second) {
        if (first == null || second == null) {
            return;
        }
        Leaf joined = first.getValue().leaf.joined(second.getValue().leaf, leafKeys);
        if (joined != null) {
            put(joined, Math.min(first.getValue().unreadChanges, second.getValue().unreadChanges));
            remove(second.getValue());
        }
    }

    private void put(Leaf leaf, int unreadChanges) {
        Slot replaced = slots.put(leaf.from(), new Slot(leaf, unreadChanges));
        account(leaf.bytes() - (replaced == null ? 0 : replaced.leaf.bytes()));
    }

    private void remove(Slot slot) {
        slots.remove(slot.leaf.from());
        account(-slot.leaf.bytes());
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    private boolean account(long growth) {
        assert lock.isHeldByCurrentThread();
        bytes += growth;
        return memory.add(growth);
    }

    /** Advances the clock hand, unless a writer is busy. */
    @Override
    public void evict() {
        if (!tryLock()) {
            return;
        }
        try {
            for (int i = 0; i < MAX_EVICTION_STEPS && !memory.hasRoom() && !slots.isEmpty(); i++) {
                Map.Entry<byte[], Slot> next = slots.higherEntry(hand);
                Slot slot = (next == null ? slots.firstEntry() : next).getValue();
                hand = slot.leaf.from();
                if (slot.referenced) {
                    slot.referenced = false;
                } else {
                    remove(slot);
                }
            }
        } finally {
            lock.unlock();
        }
    }

    /** Drops all leaves, and dooms a fill in progress. The caller holds the lock. */
    public void clear() {
        Fill running = fill;
        if (running != null) {
            running.missedChanges = true;
        }
        slots.clear();
        account(-bytes);
        unreadWrites = 0;
        memory.unregister(this);
    }

    /** Drops all leaves for good. */
    public void close() {
        lock.lock();
        try {
            closed = true;
            clear();
        } finally {
            lock.unlock();
        }
    }
}
