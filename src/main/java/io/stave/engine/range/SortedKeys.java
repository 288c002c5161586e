package io.stave.engine.range;

import io.stave.CorruptionException;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.FileHandles;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.range.DeadRanges.Span;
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
 * The keys of several segments in order. They are sorted when needed, and kept. Thread-safe: a call waits while another
 * one sorts the same segment.
 *
 * <p>Walks remember the {@link DeadRanges} that they cross, and later walks skip them. A snapshot starts with the
 * ranges that its store knew when it was opened. It passes those it finds on to the store, but never receives later
 * ones: what has died since is still live in the snapshot.
 */
public final class SortedKeys implements AutoCloseable {

    /**
     * The hints of so many segments stay open; others are opened again for each block. Of few file handles they take
     * one in 32, for a server has to serve its connections with the others.
     */
    private static final long MOST_OPEN = Math.min(256, FileHandles.limit() / 32);

    private final StoreDirectory directory;
    private final Function<Segment, ReadableFile> files;
    private final Map<Long, SegmentKeys> bySegment = new ConcurrentHashMap<>();
    private final AtomicReference<@Nullable SegmentWalk> spareWalk = new AtomicReference<>();
    private final AtomicReference<DeadRanges> dead;

    /** The keys of the store, if these are a snapshot's. */
    private final @Nullable SortedKeys store;

    private volatile boolean closed;

    /**
     * The part of a segment that counts.
     *
     * @param length the records below this offset
     * @param hintCounts whether only the newest record of each key in the whole segment counts, and the hint is written
     */
    public record Part(Segment segment, long length, boolean hintCounts) {}

    /**
     * What a walk reads.
     *
     * @param published the parts hold all records up to this sequence, and those are published; 0 if that is not known
     * @param time decides what has expired, in epoch milliseconds
     */
    public record View(long published, long time, List<Part> parts) {}

    /** {@code files} opens segments, which stay open as long as this is used. */
    SortedKeys(StoreDirectory directory, Function<Segment, ReadableFile> files) {
        this(directory, files, null);
    }

    private SortedKeys(StoreDirectory directory, Function<Segment, ReadableFile> files, @Nullable SortedKeys store) {
        this.directory = directory;
        this.files = files;
        this.store = store;
        this.dead = new AtomicReference<>(store == null ? DeadRanges.NONE : store.dead.get());
    }

    /** Creates the keys of a snapshot of this store. Must be called at the snapshot's point in time. */
    public SortedKeys forSnapshot(Function<Segment, ReadableFile> snapshotFiles) {
        return new SortedKeys(directory, snapshotFiles, this);
    }

    /**
     * Merges the keys of all parts of a view.
     *
     * @param damaged the names of segments that may be read only up to their damage
     * @throws CorruptionException if another segment is damaged, which hides some of its keys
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
            close(); // meanwhile
        }
        return new MergedKeys(bounds, runs, filter);
    }

    /** A segment with runs in memory is not skipped, so that they are replaced once it has a hint. */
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

    /** If only snapshots read in order, nothing else drops the runs of the segments that were active before. */
    private SegmentKeys keysOfActive(Segment segment) {
        bySegment.forEach((id, keys) -> {
            if (keys.isOutdated()) {
                forget(id);
            }
        });
        return keysOf(segment);
    }

    /** Forgets the dead ranges. */
    void forgetDeadRanges() {
        dead.set(DeadRanges.NONE);
    }

    private SegmentKeys keysOf(Segment segment) {
        return bySegment.computeIfAbsent(
                segment.id(),
                id -> new SegmentKeys(directory, segment, files.apply(segment), bySegment.size() < MOST_OPEN));
    }

    /** Forgets segments that merges have replaced. Whoever still needs one creates it again. */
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

    /** Closes all files; walks over them notice. */
    @Override
    public void close() {
        closed = true;
        bySegment.keySet().forEach(this::forget);
    }
}
