package io.stave.engine.range;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the keys for a range scan of an open store, as opposed to a snapshot. The segments provide only candidate
 * keys, and each is then looked up like any other read, so a concurrent merge cannot hide a key.
 */
public final class LiveKeys implements RangeSource {

    private final ReadPath reads;
    private final EventDispatcher events;
    private final Timeline timeline;
    private final SortedViews views;
    private volatile Cache cache;

    /**
     * What scans have learned about one set of segments. A read-only store replaces the set after a repair or a
     * rollback, which can bring deleted keys back and reuse file ids and sequences.
     */
    private record Cache(LiveSegments segments, SortedKeys sorted) {}

    public LiveKeys(ReadPath reads, EventDispatcher events, Timeline timeline, SortedViews views) {
        this.reads = reads;
        this.events = events;
        this.timeline = timeline;
        this.views = views;
        this.cache = newCache();
    }

    private Cache newCache() {
        SortedKeys sorted = new SortedKeys(
                views,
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
    public MergedKeys open(Bounds bounds, Set<String> damaged) throws IOException {
        try {
            Cache current = currentCache();
            return current.sorted.merge(() -> view(current.segments), bounds, damaged);
        } catch (CorruptionException e) {
            throw events.corruption(e);
        }
    }

    /** The sorted runs, which snapshots share. */
    public SortedKeys sorted() {
        return cache.sorted;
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
    public boolean contains(MergedKeys keys) {
        ObservedVersion known = keys.expiry() == RecordFormat.NO_EXPIRY
                ? null
                : new ObservedVersion(keys.segment(), keys.offset(), keys.sequence(), keys.expiry());
        boolean there = reads.points().contains(KeyBytes.of(keys.key()), known);
        if (!there) {
            reads.points().forgetMiss();
        }
        return there;
    }

    @Override
    public ReadAhead readAhead() {
        return reads.ahead();
    }

    @Override
    public @Nullable Entry entry(MergedKeys keys, @Nullable Extent ahead) {
        Entry entry = reads.points().getEntry(KeyBytes.of(keys.key()), ahead);
        if (entry == null) {
            reads.points().forgetMiss();
        }
        return entry;
    }

    /** Frees the sorted keys. Called when the store is closed. */
    public void end() {
        cache.sorted.clear();
    }
}
