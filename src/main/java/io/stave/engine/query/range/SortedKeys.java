package io.stave.engine.query.range;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.io.ColdReader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.query.range.DeadRanges.Span;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentHint;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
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

    /** How many keys a drop hides is unknown. This keeps its range until the dead ranges have been halved often. */
    private static final long DROP_WEIGHT = 1 << 16;

    /** Each dead range that is added copies all of them. */
    private static final int MAX_NEW_DROPS = 1024;

    private final Function<Segment, ReadableFile> files;

    /** The segments that are sorted in memory, by id. */
    private final Map<Long, SegmentKeys> bySegment = new ConcurrentHashMap<>();

    /** The segments whose hints have failed. The store and each snapshot make their own attempt. */
    private final Set<Segment> failedHints = ConcurrentHashMap.newKeySet();

    private final SortedViews views;
    private final int deadEntries;
    private final ScanWorkspace.Pool workspaces;
    private final AtomicReference<DeadRanges> dead;

    /** The sequence of the newest drop that has been added to them. */
    private volatile long lastDrop;

    /** For a snapshot, the sorted keys of its store. */
    private final @Nullable SortedKeys store;

    /** {@code files} opens segments, which stay open while this object is in use. */
    SortedKeys(SortedViews views, int deadEntries, ColdReader hints, Function<Segment, ReadableFile> files) {
        this(views, deadEntries, new ScanWorkspace.Pool(hints), files, null, DeadRanges.NONE);
    }

    private SortedKeys(
            SortedViews views,
            int deadEntries,
            ScanWorkspace.Pool workspaces,
            Function<Segment, ReadableFile> files,
            @Nullable SortedKeys store,
            DeadRanges known) {
        this.views = views;
        this.deadEntries = deadEntries;
        this.files = files;
        this.store = store;
        this.workspaces = workspaces;
        this.dead = new AtomicReference<>(known);
    }

    /** Returns a factory of the sorted keys for a snapshot of this store. Must be called at its point in time. */
    public Supplier<SortedKeys> forSnapshot(Function<Segment, ReadableFile> snapshotFiles) {
        long lastKnownDrop = lastDrop;
        DeadRanges known = Objects.requireNonNull(dead.get());
        return () -> {
            SortedKeys keys = new SortedKeys(views, deadEntries, workspaces, snapshotFiles, this, known);
            keys.lastDrop = lastKnownDrop;
            return keys;
        };
    }

    DeadRanges deadRanges() {
        return Objects.requireNonNull(dead.get());
    }

    /** Takes over the dead ranges of an earlier open. */
    void restore(List<Summary.DeadRange> ranges) {
        DeadRanges known = deadRanges();
        for (Summary.DeadRange range : ranges) {
            known = known.with(new Span(range.from(), range.to(), range.sequence(), range.notBefore(), range.weight()));
        }
        dead.set(known);
    }

    ScanWorkspace takeWorkspace() {
        return workspaces.take();
    }

    /**
     * Merges the keys of all segments of a view.
     *
     * @param drops let the scan seek past hidden keys. It may still return them
     * @param damaged the names of segments to read only up to their first corrupt record
     * @throws CorruptionException if corruption in another segment hides some of its keys
     */
    public MergedKeys merge(Drops drops, Supplier<ScanView> current, Bounds bounds, Set<String> damaged)
            throws IOException {
        rememberNew(drops.list());
        DeadRanges known = Objects.requireNonNull(dead.get()); // before the view is taken: see DeadKeyFilter
        ScanView view = current.get();
        long published = damaged.isEmpty() ? view.published() : 0;
        return merge(
                view,
                bounds,
                damaged,
                new DeadKeyFilter(known, bounds, published, view.time(), deadEntries, this::remember));
    }

    /** Like {@link #merge}, but also returns the keys that are known to be dead, unless {@code skipped} hides them. */
    MergedKeys mergeAll(ScanView view, Bounds bounds, @Nullable Drop skipped) throws IOException {
        DeadRanges hidden = skipped == null ? DeadRanges.NONE : DeadRanges.NONE.with(hiddenBy(skipped));
        return merge(view, bounds, Set.of(), new DeadKeyFilter(hidden, bounds, 0, 0, deadEntries, span -> {}));
    }

    private static Span hiddenBy(Drop drop) {
        return new Span(drop.range().from(), drop.range().to(), drop.sequence(), Long.MIN_VALUE, DROP_WEIGHT);
    }

    /** A race only repeats a range or loses one, which costs time. */
    private void rememberNew(List<Drop> drops) {
        long known = lastDrop;
        int oldest = Math.max(0, drops.size() - MAX_NEW_DROPS);
        for (int i = drops.size() - 1; i >= oldest && drops.get(i).sequence() > known; i--) {
            remember(hiddenBy(drops.get(i)));
            lastDrop = drops.get(drops.size() - 1).sequence();
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private MergedKeys merge(ScanView view, Bounds bounds, Set<String> damaged, DeadKeyFilter filter)
            throws IOException {
        ScanWorkspace scan = workspaces.take();
        SortedView sortedView = views.current();
        scan.deferred().reset(sortedView);
        for (Segment segment : view.segments()) {
            Bounds rest = filter.start(segment.maxSequence());
            // A run that starts in a dead range is sought beyond it at once.
            if (rest != null && !(view.usesHint(segment) && addHint(segment, scan, rest == bounds))) {
                addRecords(segment, view.length(segment), scan, damaged.contains(segment.name()));
            }
        }
        (store == null ? this : store).evictObsolete();
        MergedKeys keys = new MergedKeys(this, bounds, scan, filter);
        boolean stale = scan.deferred().count() < sortedView.runs() / 2;
        views.missed(Math.max(keys.avoidableSeeks(), stale ? sortedView.runs() : 0));
        return keys;
    }

    /** Whether the keys of a segment can be sought without sorting it. */
    boolean hasSortedHint(Segment segment) {
        try {
            return !failedHints.contains(segment) && segment.hint().sorted() != null;
        } catch (BadHintException e) {
            return false;
        }
    }

    /** Returns false if the segment has to be sorted in memory instead. */
    private boolean addHint(Segment segment, ScanWorkspace scan, boolean mayDefer) throws IOException {
        if (!failedHints.isEmpty() && failedHints.contains(segment)) {
            return false;
        }
        SegmentHint hint = segment.hint();
        try {
            SortedHint sorted = hint.sorted();
            if (sorted != null) {
                if (!mayDefer || !scan.deferred().add(segment, sorted)) {
                    scan.addHint(this, segment, sorted);
                }
                return true;
            }
            if (hint.isReady()) {
                failedHints.add(segment);
                keysOf(segment).readUnsorted(hint, segment.length(), scan);
            }
        } catch (BadHintException e) {
            failedHints.add(segment);
        }
        return false;
    }

    private void addRecords(Segment segment, long length, ScanWorkspace scan, boolean evenIfDamaged)
            throws IOException {
        if (length <= SegmentHeader.LENGTH) {
            return;
        }
        if (segment.hint().isClosed()) {
            throw new SegmentReplacedException(segment.name());
        }
        SegmentKeys keys = keysOf(segment);
        if (store != null && segment.state() == Segment.State.ACTIVE) {
            keys.startFrom(store.keysOf(segment), length, scan);
        }
        keys.addTo(scan, length, evenIfDamaged);
    }

    /**
     * Reads the segment from now on, unless its hint failed only because it is being replaced. Returns the exception
     * that makes the cursor restart after its last key.
     */
    SegmentReplacedException hintFailed(Segment segment, BadHintException failure) {
        if (segment.hint().isReady()) {
            failedHints.add(segment);
        }
        return new SegmentReplacedException(segment.name(), failure);
    }

    private void remember(Span span) {
        dead.updateAndGet(known -> known.with(span));
        if (store != null) {
            store.remember(span);
        }
    }

    private SegmentKeys keysOf(Segment segment) {
        SegmentKeys keys = bySegment.get(segment.id());
        return keys != null
                ? keys
                : bySegment.computeIfAbsent(
                        segment.id(), id -> new SegmentKeys(segment, files.apply(segment), store != null));
    }

    /** Drops the in-memory runs of segments that have been given a hint or replaced. */
    private void evictObsolete() {
        bySegment.values().removeIf(keys -> {
            SegmentHint hint = keys.segment().hint();
            return hint.isClosed() || (hint.isReady() && !failedHints.contains(keys.segment()));
        });
        if (!failedHints.isEmpty()) {
            failedHints.removeIf(segment -> segment.hint().isClosed());
        }
    }

    /** Drops the in-memory runs. */
    public void clear() {
        bySegment.clear();
    }
}
