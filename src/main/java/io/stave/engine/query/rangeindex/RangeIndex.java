package io.stave.engine.query.rangeindex;

import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.log.KeyChange;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The keys of the ranges that are scanned often, in {@link Leaf leaves} that cover disjoint intervals. A scan that
 * starts in a leaf costs one seek. In a gap it merges the segments, and now and then has leaves filled
 * ({@link FillPacer}).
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
 * <p>Any leaf can be dropped at any time, which {@link LeafMap} decides.
 */
public final class RangeIndex implements IndexMemory.User {

    // The whole index is dropped once the writes since the last scan have cost about as much as filling it again would.
    private static final int BYTES_PER_UNREAD_WRITE = 64;
    private static final int MIN_UNREAD_WRITES = 1 << 16;

    /** Without a scan for this long, the index yields to any other that needs memory. */
    static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(5);

    // A fill is given up if more is written meanwhile, since it has to catch up under the lock.
    private static final int MAX_FILL_CHANGES = 4096;
    private static final int MAX_FILL_CHANGE_BYTES = 256 << 10;
    private static final int MAX_FILL_KEYS = 512;

    private static final int LOCK_SPINS = 200;

    private final Mutex lock;
    private final LongSupplier published;
    private final IndexMemory memory;
    private final int leafKeys;
    private final boolean keepsLocations;
    private final FillPacer pacer;
    private final LeafMap leaves;

    // Written under the lock.
    private volatile long stamp;
    private volatile boolean closed;

    /** Set under the lock; its own thread may clear it at any time. */
    private volatile @Nullable Fill fill;

    /** Snapshots before this sequence may have keys that a sweep or a merge has removed since. */
    private long sweptAt;

    /** Whether a shorter expiry of the current group has been put off until that is visible. */
    private boolean expiryDeferred;

    /** Scans reset this without a lock. */
    private int unreadWrites;

    // Scans set the flag, so that they need not read the clock. A race only shifts an eviction.
    private boolean used;
    private volatile long unusedSince;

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
        this.keepsLocations = settings.locations();
        this.leaves = new LeafMap(lock, memory, leafKeys);
        this.pacer = new FillPacer(settings.clock(), settings.fillMisses());
    }

    public FillPacer pacer() {
        return pacer;
    }

    /** The estimated heap that the leaves take. */
    @Override
    public long bytes() {
        return leaves.bytes();
    }

    public IndexMemory memory() {
        return memory;
    }

    // ---- scans

    /**
     * Changes with every group that is published while there are leaves, and is odd during its publication. It also
     * changes when the last leaf is dropped, which a cursor may still be reading.
     */
    public long stamp() {
        return stamp;
    }

    /** Returns the leaf with the keys from {@code bound} on, or with those just before it. Null is after all keys. */
    public @Nullable Leaf find(byte @Nullable [] bound, boolean before) {
        Leaf leaf = leaves.find(bound, before);
        if (leaf != null && unreadWrites != 0) { // spares the cache line
            unreadWrites = 0;
        }
        if (!used) {
            used = true;
        }
        return leaf;
    }

    /** Records the clock time of a scan, by which writers drop expired keys from full leaves. */
    public void scanned(long time) {
        leaves.scanned(time);
    }

    /** Drops the keys of a leaf that have expired by this time, unless a writer is busy. Any reader may call it. */
    public void dropExpired(Leaf leaf, long time) {
        shrink(() -> leaves.dropExpired(leaf.from(), time));
    }

    /**
     * Remembers where a scan has found the keys of a leaf, unless a write has been published since or is in flight.
     *
     * @param since the {@link #stamp} before the scan found the leaf
     * @param found has bit i set if {@code at[i]} is the location of key number {@code first + i * step}
     * @return the leaf with which the scan continues, which has the same keys
     */
    public Leaf remember(Leaf leaf, long since, int first, int step, Location[] at, int found) {
        boolean possible = leaf.locations() != null || (keepsLocations && !leaf.hasExpiries() && memory.hasSpareRoom());
        if (!possible || !tryLockAt(since)) {
            return leaf;
        }
        try {
            Leaf located = leaf.locations() != null
                    ? leaf
                    : leaves.addLocations(leaf, at[Integer.numberOfTrailingZeros(found)].segment);
            LeafLocations locations = located.locations();
            for (int rest = found; rest != 0 && locations != null; rest &= rest - 1) {
                int i = Integer.numberOfTrailingZeros(rest);
                locations.set(first + i * step, at[i]);
            }
            return located;
        } catch (OutOfMemoryError e) {
            clear();
            return leaf;
        } finally {
            lock.unlock();
        }
    }

    private boolean tryLockAt(long since) {
        if (stamp != since || !lock.tryLock()) {
            return false;
        }
        if (stamp == since) {
            return true;
        }
        lock.unlock();
        return false;
    }

    /** Drops keys or leaves outside a group, unless a writer is busy. */
    private void shrink(Runnable change) {
        if (tryLock()) {
            try {
                change.run();
                if (leaves.bytes() == 0) {
                    clear();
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

    /** The number of keys that a fill reads, unless it is a bulk fill. */
    public int fillKeys() {
        return leafKeys + leafKeys / 2;
    }

    /** Starts to fill the gap in which {@link #find} found no leaf. Returns null if there is none any more. */
    public @Nullable Fill beginFill(byte @Nullable [] bound, boolean before, int wantedLeaves) {
        lock.lock();
        try {
            if (closed || fill != null || leaves.find(bound, before) != null) {
                return null;
            }
            byte[] from = before ? leaves.gapStart(bound) : Objects.requireNonNull(bound);
            Fill started = new Fill(from, before ? bound : leaves.gapEnd(from), wantedLeaves);
            fill = started;
            return started;
        } finally {
            lock.unlock();
        }
    }

    /** The filling of a gap, of which there is one at a time. Its thread scans the gap, and must then close it. */
    public final class Fill implements AutoCloseable {
        private final byte[] from;
        private final byte @Nullable [] to;
        private final int wantedLeaves;

        /** The writes to the gap since the fill began. Guarded by the lock. */
        private final List<KeyChange> changes = new ArrayList<>();

        private int changeBytes;
        private boolean missedChanges;

        private Fill(byte[] from, byte @Nullable [] to, int wantedLeaves) {
            this.wantedLeaves = wantedLeaves;
            this.from = from;
            this.to = to;
        }

        public byte[] from() {
            return from;
        }

        public byte @Nullable [] to() {
            return to;
        }

        public int wantedLeaves() {
            return wantedLeaves;
        }

        /** How many keys to read for each. That leaves room for inserts, for a single leaf after it is split. */
        public int wantedKeys() {
            return wantedLeaves > 1 ? leafKeys - leafKeys / 4 : fillKeys();
        }

        private void record(KeyChange change) {
            if (!missedChanges && contains(from, to, change.key())) {
                changes.add(change);
                changeBytes += change.key().length;
                missedChanges = changes.size() > MAX_FILL_CHANGES || changeBytes > MAX_FILL_CHANGE_BYTES;
            }
        }

        /** Installs leaves of some part of the gap, which was scanned after the fill began. */
        public void install(List<Leaf> scanned) {
            lock.lock();
            try {
                for (Leaf each : scanned) {
                    Leaf leaf = closed || missedChanges ? null : catchUp(each);
                    if (leaf != null) {
                        memory.register(RangeIndex.this);
                        leaves.add(leaf);
                    }
                }
            } catch (OutOfMemoryError e) {
                clear();
            } finally {
                lock.unlock();
            }
        }

        private @Nullable Leaf catchUp(Leaf scanned) {
            Leaf leaf = scanned;
            for (KeyChange change : changes) {
                Leaf changed = contains(leaf.from(), leaf.to(), change.key()) ? leaf.with(change, true) : null;
                leaf = changed == null ? leaf : changed;
                if (leaf.count() > MAX_FILL_KEYS) {
                    return null;
                }
            }
            long sequence = published.getAsLong();
            return leaf.valid(new Leaf.Validity(sequence, Math.max(sequence, sweptAt), Long.MIN_VALUE));
        }

        @Override
        public void close() {
            fill = null;
        }
    }

    private static boolean contains(byte[] from, byte @Nullable [] to, byte[] key) {
        return Arrays.compareUnsigned(from, key) <= 0 && (to == null || Arrays.compareUnsigned(key, to) < 0);
    }

    // ---- writers

    /** Called before a group becomes visible. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    public void publishing(GroupRecords group) {
        assert lock.isHeldByCurrentThread();
        if (costsARefill(group.count())) {
            clear(); // even if scans go on, since other writers wait
        } else if (leaves.bytes() > 0 || fill != null) {
            stamp++;
            expiryDeferred = false;
            applyAll(group, false);
        }
    }

    private boolean costsARefill(int writes) {
        return writes > MIN_UNREAD_WRITES + leaves.bytes() / BYTES_PER_UNREAD_WRITE;
    }

    /** Called after {@link #publishing} for each range that the group drops. Discards what is known of it. */
    public void dropping(Bounds range) {
        Fill running = fill;
        if (running != null) {
            running.missedChanges = true;
        }
        try {
            if (!leaves.removeOverlapping(range)) {
                clear();
            }
        } catch (OutOfMemoryError e) {
            clear();
        }
    }

    /** Called once the whole group is visible. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    public void published(GroupRecords group) {
        if ((stamp & 1) != 0) {
            applyAll(group, true);
            stamp++;
        }
    }

    /** The index gets a key before it is visible, and loses it only afterwards. */
    private void applyAll(GroupRecords group, boolean visible) {
        try {
            for (int i = group.nextKey(0); i < group.count(); i = group.nextKey(i + 1)) {
                boolean tombstone = !group.isPut(i);
                boolean expires = group.expiry(i) != RecordFormat.NO_EXPIRY;
                boolean due = visible ? tombstone || (expires && expiryDeferred) : !tombstone;
                if (due && group.find(group.high(i), group.low(i)) == i) {
                    expiryDeferred |= apply(group.change(i), visible) && expires;
                }
            }
        } catch (OutOfMemoryError e) {
            clear();
        }
    }

    /**
     * Applies the last change of a key in a group. A put is reported before it is visible, and a delete afterwards.
     *
     * @return whether a put with an expiry must be reported again once it is visible
     */
    private boolean apply(KeyChange change, boolean visible) {
        Fill running = fill;
        if (running != null) {
            running.record(change);
        }
        if (costsARefill(++unreadWrites)) {
            clear();
            return false;
        }
        return leaves.apply(change, visible);
    }

    /** Called before an expired key leaves the keydir while a snapshot, which may still have it, is open. */
    public void sweptDuringSnapshot() {
        assert lock.isHeldByCurrentThread();
        sweptAt = published.getAsLong() + 1;
    }

    // ---- memory

    @Override
    public void evict() {
        shrink(leaves::evict);
    }

    @Override
    public void dropIfIdle() {
        if (used) {
            unusedSince = pacer.now();
            used = false;
        } else if (pacer.now() - unusedSince >= IDLE_NANOS) {
            shrink(leaves::clear);
        }
    }

    /** Drops all leaves, and dooms a fill in progress. The caller holds the lock. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    private void clear() {
        stamp += 2;
        Fill running = fill;
        if (running != null) {
            running.missedChanges = true;
        }
        leaves.clear();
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
