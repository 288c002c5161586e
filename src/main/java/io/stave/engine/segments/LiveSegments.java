package io.stave.engine.segments;

import io.stave.SegmentStats;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import org.agrona.collections.Hashing;
import org.agrona.collections.Int2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The segments that keydir locations may point into. Copy-on-write: readers use an immutable map, and each change
 * publishes a new one, which is cheap because segments are few and rarely change.
 */
public final class LiveSegments {

    private final Mutex mutex = new Mutex();

    private volatile State state;

    public LiveSegments(Collection<Segment> segments) {
        state = State.of(segments, segments, List.of());
    }

    /**
     * An immutable state.
     *
     * @param byHandle every segment that a location may point into
     * @param all the same segments, ordered by id
     * @param listed the segments that make up the store, ordered by id. When a merge commits, its outputs replace its
     *     inputs here
     * @param replaced merge inputs that may still have readers
     */
    private record State(
            Int2ObjectHashMap<Segment> byHandle, List<Segment> all, List<Segment> listed, List<Segment> replaced) {
        static State of(Collection<Segment> all, Collection<Segment> listed, List<Segment> replaced) {
            // Disable the map's cached iterator, which threads must not share.
            Int2ObjectHashMap<Segment> byHandle =
                    new Int2ObjectHashMap<>(2 * all.size() + 8, Hashing.DEFAULT_LOAD_FACTOR, false);
            all.forEach(segment -> byHandle.put(segment.handle(), segment));
            return new State(byHandle, byId(all), byId(listed), replaced);
        }

        private static List<Segment> byId(Collection<Segment> segments) {
            return segments.stream()
                    .sorted(Comparator.comparingLong(Segment::id))
                    .toList();
        }
    }

    /** Returns the segment with this handle, or null if it was retired and its last reader has finished. */
    @Nullable
    public Segment get(int handle) {
        return state.byHandle.get(handle);
    }

    /**
     * Returns the segment with this handle, or null if a merge has replaced it. A returned segment stays mapped at
     * least until the caller leaves the reader epoch.
     */
    @Nullable
    public Segment unreplaced(int handle) {
        State now = state;
        Segment found = now.byHandle.get(handle);
        return found == null || now.replaced.contains(found) ? null : found;
    }

    /** Like {@link #unreplaced}, but not fooled by a segment that got the same handle after a rollback. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public boolean isUnreplaced(Segment segment) {
        return unreplaced(segment.handle()) == segment;
    }

    /** Returns the segment of the store that has this file name, or null. */
    public @Nullable Segment named(String file) {
        for (Segment segment : state.listed) {
            if (segment.name().equals(file)) {
                return segment;
            }
        }
        return null;
    }

    /** Adds a segment before the first location in it is published. */
    public void add(Segment segment) {
        mutex.lock();
        try {
            state = State.of(with(state.all, segment), with(state.listed, segment), state.replaced);
        } finally {
            mutex.unlock();
        }
    }

    /** Adds a merge output so that locations can point into it. It is not listed until {@link #swap}. */
    public void join(Segment copy) {
        mutex.lock();
        try {
            state = State.of(with(state.all, copy), state.listed, state.replaced);
        } finally {
            mutex.unlock();
        }
    }

    /** Lists a merge's outputs in place of its inputs. The inputs remain readable until {@link #remove}. */
    public void swap(Collection<Segment> inputs, Collection<Segment> outputs) {
        mutex.lock();
        try {
            List<Segment> listed = new ArrayList<>(state.listed);
            listed.removeAll(inputs);
            listed.addAll(outputs);
            List<Segment> replaced = new ArrayList<>(state.replaced);
            replaced.addAll(inputs);
            state = State.of(state.all, listed, replaced);
        } finally {
            mutex.unlock();
        }
    }

    /** Removes a segment that no reader can reach. */
    public void remove(Segment segment) {
        mutex.lock();
        try {
            state = State.of(
                    without(state.all, segment), without(state.listed, segment), without(state.replaced, segment));
        } finally {
            mutex.unlock();
        }
    }

    private static List<Segment> with(List<Segment> segments, Segment another) {
        List<Segment> more = new ArrayList<>(segments);
        more.add(another);
        return more;
    }

    private static List<Segment> without(List<Segment> segments, Segment gone) {
        List<Segment> fewer = new ArrayList<>(segments);
        fewer.remove(gone);
        return fewer;
    }

    /** Updates the live byte count when the keydir no longer points to {@code location}. */
    public void removeLive(Location location) {
        Segment segment = get(location.segment);
        if (segment != null) {
            segment.removeLive(location.length);
        }
    }

    /** The segments that make up the store, ordered by id. */
    public List<Segment> list() {
        return state.listed;
    }

    /** All segments ordered by id, including replaced ones that still have readers. */
    public List<Segment> all() {
        return state.all;
    }

    /** The segments that a merge has replaced and that still have readers. */
    public List<Segment> replaced() {
        return state.replaced;
    }

    public List<SegmentStats> stats() {
        return list().stream().map(Segment::stats).toList();
    }

    /** Whether another program has deleted or replaced its file, so that only this process has its records. */
    public boolean isLost(Segment segment) {
        // In this order, because a merge deletes its inputs only after it has replaced them.
        return segment.isFileLost() && isUnreplaced(segment) && !segment.isEmpty();
    }

    /** Whether this file is that of a lost segment. Reading it then says nothing about the disk. */
    public boolean isLost(String file) {
        Segment segment = named(file);
        return segment != null && isLost(segment);
    }

    /** Makes a system call for each segment. */
    public List<Segment> lost() {
        return list().stream().filter(this::isLost).toList();
    }
}
