package io.stave.engine.query.range;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.StoreIOException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.FileErrors;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.query.rangeindex.Leaf;
import io.stave.engine.query.rangeindex.RangeIndex;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.SegmentFile;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the keys for a range scan of an open store, as opposed to a snapshot. The range index and the segments
 * provide only candidate keys, and each is then looked up like any other read, so a concurrent merge cannot hide a key.
 */
public final class LiveKeys implements RangeSource {

    private final ReadPath reads;
    private final EventDispatcher events;
    private final Timeline timeline;
    private final SortedViews views;
    private final int deadEntries;
    private volatile Cache cache;

    /** Null for a read-only store, whose refresh does not learn the keys that have changed. */
    private final @Nullable IndexFiller filler;

    private final ToLongFunction<Bounds> sizes;

    /**
     * What scans have learned about one set of segments. A read-only store replaces the set after a repair or a
     * rollback, which can bring deleted keys back and reuse file ids and sequences.
     */
    private record Cache(LiveSegments segments, SortedKeys sorted) {}

    /** {@code sizes} implements {@link #count}. */
    public LiveKeys(
            ReadPath reads,
            EventDispatcher events,
            Timeline timeline,
            IndexSettings settings,
            SortedViews views,
            @Nullable IndexFiller filler,
            ToLongFunction<Bounds> sizes) {
        this.filler = filler;
        this.sizes = sizes;
        this.reads = reads;
        this.events = events;
        this.timeline = timeline;
        this.views = views;
        this.deadEntries = settings.deadEntries();
        this.cache = newCache();
    }

    private Cache newCache() {
        SortedKeys sorted = new SortedKeys(
                views,
                deadEntries,
                reads.newHintReader(),
                segment -> new SegmentFile(reads, segment, replaced -> {
                    throw new SegmentReplacedException(replaced.name());
                }));
        return new Cache(reads.liveSegments(), sorted);
    }

    @Override
    public void ensureOpen() {
        reads.ensureOpen();
    }

    @Override
    public CandidateKeys open(Bounds bounds, Set<String> damaged) throws IOException {
        return damaged.isEmpty()
                ? indexed(bounds, IndexedKeys.LATEST, timeline.now().getAsLong(), rest -> merge(rest, damaged))
                : merge(bounds, damaged);
    }

    /** Reads the range index as far as it is right for this sequence and clock time, and then {@code segments}. */
    public CandidateKeys indexed(Bounds bounds, long sequence, long time, IndexedKeys.Segments segments)
            throws IOException {
        return filler == null
                ? segments.open(bounds)
                : new IndexedKeys(filler.index(), this, bounds, sequence, time, segments);
    }

    private MergedKeys merge(Bounds bounds, Set<String> damaged) throws IOException {
        try {
            return mergeQuietly(bounds, damaged);
        } catch (CorruptionException e) {
            throw events.corruption(e);
        }
    }

    private MergedKeys mergeQuietly(Bounds bounds, Set<String> damaged) throws IOException {
        Cache current = currentCache();
        return current.sorted.merge(reads.drops(), () -> view(current.segments), bounds, damaged);
    }

    /**
     * Visits the newest record of each key in a range, whether or not it is published, expired or hidden.
     *
     * @param included selects the segments to read
     * @param visitor returns false to stop
     * @return the key at which the visitor stopped, or null
     */
    public byte @Nullable [] walkRecords(Bounds bounds, Predicate<Segment> included, Predicate<MergedKeys> visitor) {
        return walkRecords(bounds, null, included, visitor);
    }

    /** The same, but seeks past the keys whose newest record {@code skipped} hides. */
    public byte @Nullable [] walkRecords(
            Bounds bounds, @Nullable Drop skipped, Predicate<Segment> included, Predicate<MergedKeys> visitor) {
        byte[] last = null;
        while (true) {
            Cache current = currentCache();
            List<Segment> segments = new ArrayList<>(current.segments.list());
            segments.removeIf(included.negate());
            try {
                MergedKeys keys = current.sorted.mergeAll(
                        new LiveView(0, 0, segments), last == null ? bounds : bounds.after(last), skipped);
                boolean stopped = false;
                while (!stopped && keys.next()) {
                    last = keys.key();
                    stopped = !visitor.test(keys);
                }
                keys.close();
                return stopped ? last : null;
            } catch (SegmentReplacedException e) {
                reads.ensureOpen(); // otherwise a merge has committed, and the rest is read from its outputs
            } catch (CorruptionException e) {
                throw events.corruption(e);
            } catch (IOException e) {
                throw new StoreIOException("range scan failed: " + FileErrors.describe(e), e);
            }
        }
    }

    /** Reads the first leaves of a fill's gap. */
    List<Leaf> readLeaves(RangeIndex.Fill fill, boolean descending) throws IOException {
        Bounds gap = new Bounds(fill.from(), fill.to(), descending);
        Drops drops = reads.drops(); // first: one that ends later may have its tombstones in unlisted segments
        MergedKeys keys = mergeQuietly(gap, Set.of());
        Location at = new Location();
        List<Leaf> leaves = LeafScan.read(keys, gap, fill, drops, key -> isInKeydir(key, at));
        keys.close();
        return leaves;
    }

    /** Records that the rest of a scan starts in a gap of the range index. */
    void missed(Bounds scan) {
        Objects.requireNonNull(filler).missed(scan, this);
    }

    private boolean isInKeydir(byte[] key, Location at) {
        KeyBytes bytes = KeyBytes.of(key);
        Fingerprint fingerprint = reads.fingerprint(bytes);
        return reads.findWhileOpen(fingerprint.high, fingerprint.low, bytes, at);
    }

    long published() {
        return timeline.published().getAsLong();
    }

    @Override
    public long count(Bounds bounds) {
        return sizes.applyAsLong(bounds);
    }

    /** The sorted runs, which snapshots share. */
    public SortedKeys sorted() {
        return currentCache().sorted;
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private Cache currentCache() {
        Cache current = cache;
        if (current.segments != reads.liveSegments()) {
            current = newCache();
            cache = current; // a race only costs another cache
        }
        return current;
    }

    /** Lists the segments last, so that they contain everything published up to then. */
    private ScanView view(LiveSegments segments) {
        long published = timeline.published().getAsLong();
        long now = timeline.now().getAsLong();
        return new LiveView(published, now, segments.list());
    }

    private record LiveView(long published, long time, List<Segment> segments) implements ScanView {
        @Override
        public long length(Segment segment) {
            return segment.length();
        }

        /** A hint that was missing at open may not have been rebuilt yet. */
        @Override
        public boolean usesHint(Segment segment) {
            return segment.hint().isReady();
        }
    }

    @Override
    public boolean contains(CandidateKeys keys) {
        if (keys.isExact() && (keys.expiry() == RecordFormat.NO_EXPIRY || isUnexpired(keys))) {
            reads.points().count(true);
            return true;
        }
        MergedKeys record = keys.located();
        ObservedVersion known = record == null || record.expiry() == RecordFormat.NO_EXPIRY
                ? null
                : new ObservedVersion(record.segment(), record.offset(), record.sequence(), record.expiry());
        boolean there = reads.points().contains(KeyBytes.of(keys.key()), known);
        if (!there) {
            reads.points().forgetMiss();
        }
        return there;
    }

    /** The key may have been swept before the clock was set back. */
    private boolean isUnexpired(CandidateKeys keys) {
        return timeline.now().getAsLong() < keys.expiry() && isInKeydir(keys.key(), new Location());
    }

    @Override
    public ReadAhead readAhead() {
        return reads.ahead();
    }

    @Override
    public @Nullable Entry entry(CandidateKeys keys, @Nullable Extent ahead) {
        Entry entry = reads.points().getEntry(KeyBytes.of(keys.key()), ahead);
        if (entry == null) {
            reads.points().forgetMiss();
        }
        return entry;
    }

    @Override
    public boolean accepts(CandidateKeys keys, Entry early) {
        Instant expiry = early.expiry();
        boolean current = keys.isExact() && (expiry == null || timeline.now().getAsLong() < expiry.toEpochMilli());
        if (current) {
            reads.points().count(true);
        }
        return current;
    }

    /** Frees the sorted keys. Called when the store is closed. */
    public void end() {
        cache.sorted.clear();
    }
}
