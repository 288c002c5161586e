package io.stave.engine.range;

import io.stave.CorruptionException;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.FileHandles;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.range.DeadRanges.Span;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The sorted keys of a set of segments, built on demand and cached. Thread-safe; a call blocks while another sorts the
 * same segment.
 *
 * <p>Scans record the {@link DeadRanges} that they cross, and later scans skip them. A snapshot starts with the ranges
 * its store knew when it was opened. It passes new ones on to the store but never receives any, because records that
 * have died since are still live in the snapshot.
 */
public final class SortedKeys {

    /**
     * The number of oldest segments whose hints are kept open; others are reopened for each block. Limited to 1/32 of
     * the file descriptor limit, since a server needs the rest for its connections.
     */
    private static final long MAX_OPEN_HINTS = Math.min(256, FileHandles.limit() / 32);

    private final Function<Segment, ReadableFile> files;
    private final Map<Long, SegmentKeys> bySegment = new ConcurrentHashMap<>();
    private final AtomicReference<@Nullable SegmentWalk> spareWalk = new AtomicReference<>();
    private final AtomicReference<DeadRanges> dead;

    /** For a snapshot, the sorted keys of its store. */
    private final @Nullable SortedKeys store;

    /**
     * The part of a segment to scan.
     *
     * @param length only records below this offset are included
     * @param hintCounts whether the hint can be used: it exists, and only the latest record of each key in the segment
     *     matters
     */
    public record Part(Segment segment, long length, boolean hintCounts) {}

    /**
     * The data that one scan reads.
     *
     * @param published the parts contain all records up to this sequence, and those are published; 0 if unknown
     * @param time the time that determines expiry, in epoch milliseconds
     */
    public record View(long published, long time, List<Part> parts) {}

    /** {@code files} opens segments, which stay open while this object is in use. */
    SortedKeys(Function<Segment, ReadableFile> files) {
        this(files, null);
    }

    private SortedKeys(Function<Segment, ReadableFile> files, @Nullable SortedKeys store) {

        this.files = files;
        this.store = store;
        this.dead = new AtomicReference<>(store == null ? DeadRanges.NONE : store.dead.get());
    }

    /** Creates the sorted keys for a snapshot of this store. Must be called at the snapshot's point in time. */
    public SortedKeys forSnapshot(Function<Segment, ReadableFile> snapshotFiles) {
        return new SortedKeys(snapshotFiles, this);
    }

    /**
     * Merges the keys of all parts of a view.
     *
     * @param damaged the names of segments to read only up to their first corrupt record
     * @throws CorruptionException if corruption in another segment hides some of its keys
     */
    public MergedKeys merge(Supplier<View> current, Bounds bounds, Set<String> damaged) throws IOException {
        DeadRanges known = Objects.requireNonNull(dead.get()); // before the view is taken: see DeadKeyFilter
        View view = current.get();
        long published = damaged.isEmpty() ? view.published : 0;
        DeadKeyFilter filter = new DeadKeyFilter(known, bounds, published, view.time, this::remember);
        List<KeyRun> runs = new ArrayList<>();
        SegmentWalk spare = spareWalk.getAndSet(null);
        SegmentWalk walk = spare == null ? new SegmentWalk() : spare;
        try {
            for (int i = 0; i < view.parts.size(); i++) {
                Part part = view.parts.get(i);
                if (part.length > SegmentHeader.LENGTH && !isSkipped(part.segment, filter)) {
                    SegmentKeys keys = keysOf(part.segment);
                    if (store != null && part.segment.state() == Segment.State.ACTIVE) {
                        keys.startFrom(store.keysOfActive(part.segment), part.length, walk);
                    }
                    keys.addTo(runs, part, i < MAX_OPEN_HINTS, walk, damaged.contains(part.segment.name()));
                }
            }
        } finally {
            spareWalk.set(walk);
        }
        forgetOthers(view.parts);

        return new MergedKeys(bounds, runs, filter);
    }

    /** A segment with in-memory runs is never skipped, so that they are dropped once it has a hint. */
    private boolean isSkipped(Segment segment, DeadKeyFilter filter) {
        if (filter.start(segment.maxSequence()) != null) {
            return false;
        }
        SegmentKeys keys = bySegment.get(segment.id());
        return keys == null || keys.usesHint();
    }

    private void remember(Span span) {
        dead.updateAndGet(known -> known.with(span));
        if (store != null) {
            store.remember(span);
        }
    }

    /** Drops the runs of formerly active segments, which nothing else does if only snapshots run range scans. */
    private SegmentKeys keysOfActive(Segment segment) {
        bySegment.values().removeIf(SegmentKeys::isOutdated);
        return keysOf(segment);
    }

    void forgetDeadRanges() {
        dead.set(DeadRanges.NONE);
    }

    private SegmentKeys keysOf(Segment segment) {
        return bySegment.computeIfAbsent(segment.id(), id -> new SegmentKeys(segment, files.apply(segment)));
    }

    /** Evicts segments that merges have replaced. They are rebuilt on demand if still needed. */
    private void forgetOthers(List<Part> parts) {
        if (bySegment.size() > parts.size()) {
            Set<Long> ids = parts.stream().map(part -> part.segment.id()).collect(Collectors.toSet());
            bySegment.keySet().retainAll(ids);
        }
    }

    /** Drops the in-memory runs. */
    public void clear() {
        bySegment.clear();
    }
}
