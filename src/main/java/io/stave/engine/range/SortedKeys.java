package io.stave.engine.range;

import io.stave.CorruptionException;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.FileHandles;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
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
public final class SortedKeys implements AutoCloseable {

    /**
     * The maximum number of hints kept open; others are reopened for each block. Limited to 1/32 of the file descriptor
     * limit, since a server needs the rest for its connections.
     */
    private static final long MAX_OPEN_HINTS = Math.min(256, FileHandles.limit() / 32);

    private final StoreDirectory directory;
    private final Function<Segment, ReadableFile> files;
    private final Map<Long, SegmentKeys> bySegment = new ConcurrentHashMap<>();
    private final AtomicReference<@Nullable SegmentWalk> spareWalk = new AtomicReference<>();
    private final AtomicReference<DeadRanges> dead;

    /** For a snapshot, the sorted keys of its store. */
    private final @Nullable SortedKeys store;

    private volatile boolean closed;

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
    SortedKeys(StoreDirectory directory, Function<Segment, ReadableFile> files) {
        this(directory, files, null);
    }

    private SortedKeys(StoreDirectory directory, Function<Segment, ReadableFile> files, @Nullable SortedKeys store) {
        this.directory = directory;
        this.files = files;
        this.store = store;
        this.dead = new AtomicReference<>(store == null ? DeadRanges.NONE : store.dead.get());
    }

    /** Creates the sorted keys for a snapshot of this store. Must be called at the snapshot's point in time. */
    public SortedKeys forSnapshot(Function<Segment, ReadableFile> snapshotFiles) {
        return new SortedKeys(directory, snapshotFiles, this);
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
            for (Part part : view.parts) {
                if (part.length > SegmentHeader.LENGTH && !isSkipped(part.segment, filter)) {
                    SegmentKeys keys = keysOf(part.segment);
                    if (store != null && part.segment.state() == Segment.State.ACTIVE) {
                        keys.startFrom(store.keysOfActive(part.segment), part.length, walk);
                    }
                    keys.addTo(runs, part, walk, damaged.contains(part.segment.name()));
                }
            }
        } finally {
            spareWalk.set(walk);
        }
        forgetOthers(view.parts);
        if (closed) {
            close(); // closed concurrently
        }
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
        bySegment.forEach((id, keys) -> {
            if (keys.isOutdated()) {
                forget(id);
            }
        });
        return keysOf(segment);
    }

    void forgetDeadRanges() {
        dead.set(DeadRanges.NONE);
    }

    private SegmentKeys keysOf(Segment segment) {
        return bySegment.computeIfAbsent(
                segment.id(),
                id -> new SegmentKeys(directory, segment, files.apply(segment), bySegment.size() < MAX_OPEN_HINTS));
    }

    /** Evicts segments that merges have replaced. They are rebuilt on demand if still needed. */
    private void forgetOthers(List<Part> parts) {
        if (bySegment.size() > parts.size()) {
            Set<Long> ids = parts.stream().map(part -> part.segment.id()).collect(Collectors.toSet());
            for (Long id : bySegment.keySet()) {
                if (!ids.contains(id)) {
                    forget(id);
                }
            }
        }
    }

    private void forget(Long id) {
        SegmentKeys keys = bySegment.remove(id);
        if (keys != null) {
            keys.close();
        }
    }

    /** Closes all files. Scans in progress will notice. */
    @Override
    public void close() {
        closed = true;
        bySegment.keySet().forEach(this::forget);
    }
}
