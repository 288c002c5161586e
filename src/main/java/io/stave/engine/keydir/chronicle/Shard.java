package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.NewestRecord;
import io.stave.engine.keydir.RecordOrder;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One of the parts of the keydir: a map, and the lock of its writers. {@link ChronicleKeydir} explains how they work
 * together.
 */
final class Shard {

    /** How often to double a map that is full before its time, before that counts as another failure. */
    private static final int MOST_DOUBLINGS = 16;

    // Constant.
    private final Maps maps;

    // Written by the holder of the monitor, read by all.
    private volatile @Nullable OffHeapMap offHeap; // none before the first key, and after close
    private volatile int count;
    private volatile boolean closed;

    // Guarded by this.
    private boolean filling = true;
    private long keyBytes;
    private int tombstones;
    private long expected;

    Shard(Maps maps) {
        this.maps = maps;
    }

    // ---- readers, without the monitor

    boolean find(Key key, Location out) {
        OffHeapMap current = offHeap; // once: the next one holds the same, or what came later
        if (current == null) {
            ensureOpen();
            return false;
        }
        Probe probe = Probe.of(key);
        if (!current.get(probe)) {
            return false;
        }
        out.set(probe.place.segment, probe.place.packed);
        return true;
    }

    /** As {@link io.stave.engine.keydir.KeydirFiller#lookUp}. */
    void lookUp(Key key, NewestRecord newest) {
        OffHeapMap current = offHeap;
        Probe probe = Probe.of(key);
        if (current == null) {
            ensureOpen();
        } else if (current.get(probe)) {
            newest.offer(probe.place.order, probe.place.segment, probe.place.packed);
        }
    }

    int count() {
        return count;
    }

    long entries() {
        OffHeapMap current = offHeap;
        return current == null ? 0 : current.plan.entries();
    }

    long bytes() {
        OffHeapMap current = offHeap;
        return current == null ? 0 : current.bytes;
    }

    // ---- writers, with the monitor

    synchronized boolean put(Key key, int segment, long packed, Location previous) {
        if (filling) {
            return offer(key, RecordOrder.LIVE_PUT, segment, packed, true, previous);
        }
        Probe probe = Probe.of(key);
        boolean there = lookUp(probe);
        int oldSegment = probe.place.segment;
        long oldPacked = probe.place.packed;
        set(probe, there, segment, packed, 0);
        if (there) {
            previous.set(oldSegment, oldPacked);
        }
        return there;
    }

    synchronized boolean remove(Key key, Location previous) {
        if (filling) {
            // An older put may still be offered.
            return offer(key, RecordOrder.LIVE_TOMBSTONE, 0, 0, true, previous);
        }
        Probe probe = Probe.of(key);
        if (!lookUp(probe)) {
            return false;
        }
        remove(probe, previous);
        return true;
    }

    synchronized boolean removeIf(Key key, int segment, int offset, Location previous) {
        Probe probe = Probe.of(key);
        if (!lookUp(probe) || !standsAt(probe.place, segment, offset)) {
            return false;
        }
        return remove(key, previous);
    }

    synchronized boolean replace(Key key, int segment, int offset, int newSegment, int newOffset) {
        Probe probe = Probe.of(key);
        if (!lookUp(probe) || !standsAt(probe.place, segment, offset)) {
            return false;
        }
        set(probe, true, newSegment, Location.withOffset(probe.place.packed, newOffset), probe.place.order);
        return true;
    }

    /** As {@link io.stave.engine.keydir.RecordFeed#offer} says; {@code order} is a {@link RecordOrder}. */
    synchronized boolean offer(Key key, long order, int segment, long packed, Location superseded) {
        if (!filling) {
            throw new IllegalStateException("the filler has finished");
        }
        OffHeapMap current = offHeap;
        if (current != null && current.plan.entries() < expected) {
            OffHeapMap unused = rebuild(current, current.plan.atLeast(expected), true);
        }
        return offer(key, order, segment, packed, false, superseded);
    }

    /** A {@code live} offer is a write, which always wins. */
    private boolean offer(Key key, long order, int segment, long packed, boolean live, Location superseded) {
        Probe probe = Probe.of(key);
        Place present = probe.place;
        if (!lookUp(probe)) {
            set(probe, false, segment, packed, order);
            tombstones += RecordOrder.tombstones(order);
            return false;
        }
        int newer =
                live ? 1 : RecordOrder.compare(order, segment, packed, present.order, present.segment, present.packed);
        if (newer <= 0) {
            superseded.set(segment, packed);
            return newer < 0 && !RecordOrder.isTombstone(order);
        }
        superseded.set(present.segment, present.packed);
        boolean lost = !present.isTombstone();
        tombstones += RecordOrder.tombstones(order) - (lost ? 0 : 1);
        set(probe, true, segment, packed, order);
        return lost;
    }

    synchronized void forEach(int flags, Consumer<Location> visitor) {
        ensureOpen();
        OffHeapMap current = offHeap;
        if (current != null) {
            Location location = new Location();
            current.forEach(place -> {
                location.set(place.segment, place.packed);
                if ((location.flags & flags) != 0) {
                    visitor.accept(location);
                }
            });
        }
    }

    /** The next offer makes room for {@code keys} keys. */
    synchronized void expect(long keys) {
        expected = keys;
    }

    /** Ends the filling: drops tombstones, and makes the map smaller if it is much too large. */
    synchronized void finish() {
        ensureOpen();
        OffHeapMap current = offHeap;
        if (current == null) {
            filling = false;
            return;
        }
        int live = count - tombstones;
        if (live == 0) {
            offHeap = null;
            maps.retire(current);
            keyBytes = 0;
        } else if (tombstones > 0 || current.plan.isSparse(live)) {
            OffHeapMap unused = rebuild(current, Plan.roomyFor(live, Math.max(live, keyBytes * live / count)), false);
        }
        count = live;
        tombstones = 0;
        expected = 0;
        filling = false;
    }

    synchronized void close() {
        OffHeapMap last = offHeap;
        closed = true;
        offHeap = null;
        count = 0;
        if (last != null) {
            maps.retire(last);
        }
    }

    private boolean lookUp(Probe probe) {
        ensureOpen();
        OffHeapMap current = offHeap;
        return current != null && current.get(probe);
    }

    private static boolean standsAt(Place place, int segment, int offset) {
        return place.segment == segment && Location.offset(place.packed) == offset;
    }

    private void set(Probe probe, boolean there, int segment, long packed, long order) {
        int length = probe.key.length;
        OffHeapMap current = there ? Objects.requireNonNull(offHeap) : roomFor(length);
        probe.place.set(segment, packed, order);
        for (int i = 0; ; i++) {
            try {
                current.put(probe);
                break;
            } catch (IllegalStateException | IllegalArgumentException e) {
                // Full before its time, because keys are much longer than the average, or there are holes between them.
                current = rebuild(current, larger(current.plan, i, e), true);
            }
        }
        if (!there) {
            count = count + 1;
            keyBytes += length;
        }
    }

    /** Returns the map, which has space for one more key of this length. */
    private OffHeapMap roomFor(int length) {
        OffHeapMap current = offHeap;
        if (current == null) {
            current = maps.make(Plan.roomyFor(1, length).atLeast(expected));
            offHeap = current;
        } else if (!current.plan.holds(count + 1L, keyBytes + length)) {
            current = rebuild(current, Plan.roomyFor(count + 1L, keyBytes + length), true);
        }
        return current;
    }

    private void remove(Probe probe, Location previous) {
        OffHeapMap current = Objects.requireNonNull(offHeap);
        if (current.plan.isSparse(count)) {
            current = rebuild(current, Plan.roomyFor(count, keyBytes), true);
        }
        current.remove(probe.key);
        previous.set(probe.place.segment, probe.place.packed);
        count = count - 1;
        keyBytes -= probe.key.length;
    }

    /** Replaces the map by a copy. Readers may go on in the old one, which does not change any more. */
    private OffHeapMap rebuild(OffHeapMap old, Plan wanted, boolean keepTombstones) {
        Plan plan = wanted;
        for (int i = 0; ; i++) {
            OffHeapMap copy = maps.make(plan);
            try {
                keyBytes = old.copyTo(copy, keepTombstones);
                offHeap = copy;
                maps.retire(old);
                return copy;
            } catch (IllegalStateException | IllegalArgumentException e) {
                maps.free(copy);
                plan = larger(plan, i, e);
            } catch (Throwable e) {
                maps.free(copy);
                throw e;
            }
        }
    }

    private static Plan larger(Plan plan, int doublings, RuntimeException cause) {
        if (doublings == MOST_DOUBLINGS) {
            throw new IllegalStateException("a part of the keydir can hold no more", cause);
        }
        return plan.doubled();
    }

    private void ensureOpen() {
        if (closed) {
            throw new IllegalStateException("the keydir is closed");
        }
    }
}
