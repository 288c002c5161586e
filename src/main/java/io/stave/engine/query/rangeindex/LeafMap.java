package io.stave.engine.query.rangeindex;

import io.stave.engine.common.IndexMemory;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.KeyChange;
import io.stave.internal.Bounds;
import io.stave.internal.NoInline;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The leaves of a {@link RangeIndex}, which cover disjoint intervals. Splits and joins them, accounts for their memory,
 * and drops those that are only written or, under memory pressure, have not been read since the last pass of a clock
 * hand. Lookups take no lock, and changes require the publication lock.
 */
final class LeafMap {

    /** After this many changes without a scan, keeping a leaf has cost as much as filling it again would. */
    private static final int MAX_UNREAD_CHANGES = 256;

    private static final int MAX_EVICTION_STEPS = 64;

    /** Removing this many leaves one by one holds the lock for a few milliseconds. */
    private static final int MAX_REMOVED_AT_ONCE = 2048;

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
    private final IndexMemory memory;
    private final int leafKeys;

    /** By lower bound. */
    private final ChunkedMap<Slot> slots = new ChunkedMap<>();

    private volatile long bytes;
    private volatile long scanTime = Long.MIN_VALUE;
    private byte[] hand = {};

    LeafMap(Mutex lock, IndexMemory memory, int leafKeys) {
        this.lock = lock;
        this.memory = memory;
        this.leafKeys = leafKeys;
    }

    long bytes() {
        return bytes;
    }

    /** See {@link RangeIndex#find}. */
    @Nullable
    Leaf find(byte @Nullable [] bound, boolean before) {
        Slot slot = slots.last(bound, !before);
        if (slot == null) {
            return null;
        }
        Leaf leaf = slot.leaf;
        byte[] to = leaf.to();
        if (to != null && (bound == null || Arrays.compareUnsigned(bound, to) >= (before ? 1 : 0))) {
            return null;
        }
        if (slot.unreadChanges != 0 || !slot.referenced) { // spares the cache line
            slot.unreadChanges = 0;
            slot.referenced = true;
        }
        return leaf;
    }

    /** Returns the start of the gap that ends at this bound. */
    byte[] gapStart(byte @Nullable [] end) {
        Slot previous = slots.last(end, false);
        return previous == null ? new byte[0] : Objects.requireNonNull(previous.leaf.to());
    }

    /** Returns the end of the gap that starts at this bound, or null if it has none. */
    byte @Nullable [] gapEnd(byte[] start) {
        Slot next = slots.firstAfter(start);
        return next == null ? null : next.leaf.from();
    }

    /** Adds a leaf in a gap, if there is room. */
    void add(Leaf leaf) {
        List<Leaf> parts = leaf.split(leafKeys);
        if (!account(bytesOf(parts))) {
            return;
        }
        parts.forEach(part -> put(part, 0));
        joinNeighbors(parts.get(parts.size() - 1).from());
        joinNeighbors(leaf.from());
    }

    /** Applies a change to the leaf of its key, if any; see {@link Leaf#with}. Returns whether that leaf declined. */
    boolean apply(KeyChange change, boolean visible) {
        Slot slot = slots.last(change.key(), true);
        if (slot == null || !slot.leaf.endsAfter(change.key())) {
            return false;
        }
        Leaf changed = slot.leaf.with(change, visible);
        if (changed == null) {
            return true;
        }
        if (++slot.unreadChanges > MAX_UNREAD_CHANGES) {
            remove(slot);
        } else {
            update(slot, changed.fits(leafKeys) ? changed : purged(changed));
        }
        return false;
    }

    /**
     * Spares a split if a quarter of the keys have expired. Scans may never pass those: in a store of time windows,
     * they begin at the oldest live one.
     */
    private Leaf purged(Leaf full) {
        Leaf live = full.withoutExpired(scanTime);
        return live.count() <= full.count() - full.count() / 4 ? live : full;
    }

    /** Removes the leaves that overlap a range. Returns false if they are too many, and some are left. */
    boolean removeOverlapping(Bounds range) {
        Slot first = slots.last(range.from(), true);
        if (first != null && first.leaf.endsAfter(range.from())) {
            remove(first);
        }
        for (int i = 0; i < MAX_REMOVED_AT_ONCE; i++) {
            Slot next = slots.firstAfter(range.from());
            if (next == null || !range.contains(next.leaf.from())) {
                return true;
            }
            remove(next);
        }
        return false;
    }

    /** Records the clock time of a scan, because writers do not read the clock. Takes no lock. */
    void scanned(long time) {
        if (scanTime != time) { // spares the cache line
            scanTime = time;
        }
    }

    /** Drops the expired keys of the leaf that has this bound, if there still is one. */
    void dropExpired(byte[] from, long time) {
        Slot slot = slots.last(from, true);
        if (slot != null && slot.leaf.endsAfter(from)) {
            update(slot, slot.leaf.withoutExpired(time));
        }
    }

    /** Returns a leaf that has the same keys and can hold locations, or this one if it has been replaced. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    Leaf addLocations(Leaf leaf, int segment) {
        Slot slot = slots.last(leaf.from(), true);
        if (slot == null || slot.leaf != leaf) {
            return leaf;
        }
        Leaf located = leaf.withLocations(new LeafLocations(leaf.count(), segment));
        update(slot, located);
        return slot.leaf == located ? located : leaf;
    }

    /** Replaces a leaf by one with the same bounds, or drops it if there is no room. */
    private void update(Slot slot, Leaf leaf) {
        List<Leaf> parts = leaf.split(leafKeys);
        if (!account(bytesOf(parts) - slot.leaf.bytes())) {
            remove(slot);
            return;
        }
        slot.leaf = parts.size() == 1 ? parts.get(0) : leaf;
        for (int i = parts.size() - 1; i >= 0 && parts.size() > 1; i--) { // last to first, so that no gap appears
            put(parts.get(i), slot.unreadChanges);
        }
        if (leaf.count() == 0) {
            joinNeighbors(leaf.from());
        }
    }

    /** Keeps the gaps between fills, and the consumed head of a queue, from becoming many tiny leaves. */
    private void joinNeighbors(byte[] key) {
        join(slots.last(key, true), slots.firstAfter(key));
        Slot own = Objects.requireNonNull(slots.last(key, true));
        join(slots.last(own.leaf.from(), false), own);
    }

    private void join(@Nullable Slot first, @Nullable Slot second) {
        if (first == null || second == null) {
            return;
        }
        Leaf joined = first.leaf.joined(second.leaf, leafKeys);
        if (joined != null && account(joined.bytes() - first.leaf.bytes() - second.leaf.bytes())) {
            put(joined, Math.min(first.unreadChanges, second.unreadChanges));
            slots.set(second.leaf.from(), null);
        }
    }

    private static long bytesOf(List<Leaf> leaves) {
        long sum = 0;
        for (int i = 0; i < leaves.size(); i++) {
            sum += leaves.get(i).bytes();
        }
        return sum;
    }

    /** The caller has accounted for it. */
    private void put(Leaf leaf, int unreadChanges) {
        NoInline.run(() -> slots.set(leaf.from(), new Slot(leaf, unreadChanges)));
    }

    private void remove(Slot slot) {
        slots.set(slot.leaf.from(), null);
        account(-slot.leaf.bytes());
    }

    /** Called before leaves grow, so that the limit always holds. Returns false if they must not. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // under the lock
    private boolean account(long growth) {
        assert lock.isHeldByCurrentThread();
        boolean fits = memory.tryAdd(growth);
        bytes += fits ? growth : 0;
        return fits;
    }

    /** Advances the clock hand until there is room, but by a limited number of steps. */
    void evict() {
        for (int i = 0; i < MAX_EVICTION_STEPS && !memory.hasRoom() && bytes > 0; i++) {
            Slot next = slots.firstAfter(hand);
            Slot slot = next == null ? Objects.requireNonNull(slots.firstAfter(null)) : next;
            hand = slot.leaf.from();
            if (slot.leaf.locations() != null) { // a missing leaf costs a scan far more than missing locations
                update(slot, slot.leaf.withLocations(null));
            } else if (slot.referenced) {
                slot.referenced = false;
            } else {
                remove(slot);
            }
        }
    }

    void clear() {
        slots.clear();
        account(-bytes);
    }
}
