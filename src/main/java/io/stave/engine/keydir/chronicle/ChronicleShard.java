package io.stave.engine.keydir.chronicle;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.RecordOrder;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One shard of a {@link ChronicleKeydir}: a map and a lock for its writers. See that class for the protocol. */
final class ChronicleShard {

    /** The maximum number of times that a prematurely full map is doubled before the operation fails. */
    private static final int MAX_DOUBLINGS = 16;

    private final Mutex lock = new Mutex(LockRank.STRIPE);
    private final MapAllocator maps;

    // Written under the lock, read without it.
    private volatile @Nullable OffHeapMap offHeap; // null while there are no keys, and after close
    private volatile int count;
    private volatile boolean closed;

    @GuardedBy("lock")
    private boolean filling = true;

    @GuardedBy("lock")
    private long keyBytes;

    @GuardedBy("lock")
    private int tombstones;

    @GuardedBy("lock")
    private long expected;

    ChronicleShard(MapAllocator maps) {
        this.maps = maps;
    }

    // ---- readers, without the lock

    boolean find(Key key, Location out) {
        OffHeapMap current = offHeap; // read once; a replacement has the same or newer content
        if (current == null) {
            ensureOpen();
            return false;
        }
        Probe probe = Probe.of(key);
        if (!current.get(probe)) {
            return false;
        }
        out.set(probe.value.segment, probe.value.packed);
        return true;
    }

    int count() {
        return count;
    }

    long entries() {
        OffHeapMap current = offHeap;
        return current == null ? 0 : current.capacity.entries();
    }

    long bytes() {
        OffHeapMap current = offHeap;
        return current == null ? 0 : current.bytes;
    }

    // ---- writers, holding the lock

    boolean put(Key key, int segment, long packed, Location previous) {
        lock.lock();
        try {
            Probe probe = Probe.of(key);
            boolean there = lookUp(probe);
            int oldSegment = probe.value.segment;
            long oldPacked = probe.value.packed;
            set(probe, there, segment, packed, 0);
            if (there) {
                previous.set(oldSegment, oldPacked);
            }
            return there;
        } finally {
            lock.unlock();
        }
    }

    boolean remove(Key key, Location previous) {
        lock.lock();
        try {
            Probe probe = Probe.of(key);
            if (!lookUp(probe)) {
                return false;
            }
            remove(probe, previous);
            return true;
        } finally {
            lock.unlock();
        }
    }

    boolean removeIf(Key key, int segment, int offset, Location previous) {
        lock.lock();
        try {
            Probe probe = Probe.of(key);
            if (!lookUp(probe) || !pointsTo(probe.value, segment, offset)) {
                return false;
            }
            return remove(key, previous);
        } finally {
            lock.unlock();
        }
    }

    boolean replace(Key key, int segment, int offset, int newSegment, int newOffset, int newLength) {
        lock.lock();
        try {
            Probe probe = Probe.of(key);
            if (!lookUp(probe) || !pointsTo(probe.value, segment, offset)) {
                return false;
            }
            set(
                    probe,
                    true,
                    newSegment,
                    Location.relocate(probe.value.packed, newOffset, newLength),
                    probe.value.order);
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** See {@link io.stave.engine.keydir.RecordFeed#offer}. {@code order} is a {@link RecordOrder}. */
    boolean offer(Key key, long order, int segment, long packed, Location superseded) {
        lock.lock();
        try {
            if (!filling) {
                throw new IllegalStateException("the filler has finished");
            }
            OffHeapMap current = offHeap;
            if (current != null && current.capacity.entries() < expected) {
                OffHeapMap unused = rebuild(current, current.capacity.atLeast(expected), true);
            }

            Probe probe = Probe.of(key);
            MapValue present = probe.value;
            if (!lookUp(probe)) {
                set(probe, false, segment, packed, order);
                tombstones += RecordOrder.tombstones(order);
                return false;
            }
            int newer = RecordOrder.compare(order, segment, packed, present.order, present.segment, present.packed);
            if (newer <= 0) {
                superseded.set(segment, packed);
                return newer < 0 && !RecordOrder.isTombstone(order);
            }
            superseded.set(present.segment, present.packed);
            boolean lost = !present.isTombstone();
            tombstones += RecordOrder.tombstones(order) - (lost ? 0 : 1);
            set(probe, true, segment, packed, order);
            return lost;
        } finally {
            lock.unlock();
        }
    }

    void forEach(int flags, Consumer<Location> visitor) {
        lock.lock();
        try {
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
        } finally {
            lock.unlock();
        }
    }

    /** The next offer makes room for {@code keys} keys. */
    void expect(long keys) {
        lock.lock();
        try {
            expected = keys;
        } finally {
            lock.unlock();
        }
    }

    /** Finishes filling: drops tombstones, and shrinks the map if it is oversized. */
    void finish() {
        lock.lock();
        try {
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
            } else if (tombstones > 0 || current.capacity.isSparse(live)) {
                OffHeapMap unused = rebuild(
                        current, MapCapacity.withHeadroom(live, Math.max(live, keyBytes * live / count)), false);
            }
            count = live;
            tombstones = 0;
            expected = 0;
            filling = false;
        } finally {
            lock.unlock();
        }
    }

    void close() {
        lock.lock();
        try {
            OffHeapMap last = offHeap;
            closed = true;
            offHeap = null;
            count = 0;
            if (last != null) {
                maps.retire(last);
            }
        } finally {
            lock.unlock();
        }
    }

    private boolean lookUp(Probe probe) {
        ensureOpen();
        OffHeapMap current = offHeap;
        return current != null && current.get(probe);
    }

    private static boolean pointsTo(MapValue place, int segment, int offset) {
        return place.segment == segment && Location.offset(place.packed) == offset;
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    @GuardedBy("lock")
    private void set(Probe probe, boolean there, int segment, long packed, long order) {
        int length = probe.key.length;
        OffHeapMap current = there ? Objects.requireNonNull(offHeap) : roomFor(length);
        probe.value.set(segment, packed, order);
        for (int i = 0; ; i++) {
            try {
                current.put(probe);
                break;
            } catch (IllegalStateException | IllegalArgumentException e) {
                // The map is full early, due to unusually long keys or fragmentation.
                current = rebuild(current, larger(current.capacity, i, e), true);
            }
        }
        if (!there) {
            count = count + 1;
            keyBytes += length;
        }
    }

    /** Returns the map, after making room for one more key of this length. */
    @GuardedBy("lock")
    private OffHeapMap roomFor(int length) {
        OffHeapMap current = offHeap;
        if (current == null) {
            current = maps.make(MapCapacity.withHeadroom(1, length).atLeast(expected));
            offHeap = current;
        } else if (!current.capacity.holds(count + 1L, keyBytes + length)) {
            current = rebuild(current, MapCapacity.withHeadroom(count + 1L, keyBytes + length), true);
        }
        return current;
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    @GuardedBy("lock")
    private void remove(Probe probe, Location previous) {
        OffHeapMap current = Objects.requireNonNull(offHeap);
        if (current.capacity.isSparse(count)) {
            current = rebuild(current, MapCapacity.withHeadroom(count, keyBytes), true);
        }
        current.remove(probe.key);
        previous.set(probe.value.segment, probe.value.packed);
        count = count - 1;
        keyBytes -= probe.key.length;
    }

    /** Replaces the map with a copy. Readers may keep using the old one, which no longer changes. */
    @GuardedBy("lock")
    private OffHeapMap rebuild(OffHeapMap old, MapCapacity wanted, boolean keepTombstones) {
        MapCapacity plan = wanted;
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

    private static MapCapacity larger(MapCapacity plan, int doublings, RuntimeException cause) {
        if (doublings == MAX_DOUBLINGS) {
            throw new IllegalStateException("a keydir shard is full", cause);
        }
        return plan.doubled();
    }

    private void ensureOpen() {
        if (closed) {
            throw new IllegalStateException("the keydir is closed");
        }
    }
}
