package io.stave.engine.query.range;

import io.stave.engine.format.summary.Summary;
import io.stave.engine.format.summary.Summary.DeadRange;
import io.stave.engine.query.range.DeadRanges.Span;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Carries the longest {@link DeadRanges} from a close to the next open. A range's own bounds may be keys that a merge
 * has erased, so it is narrowed to keys that are on disk. That takes two seeks in each older segment, which a range
 * from the last close is spared until it has grown or a merge has touched those segments.
 */
public final class SavedRanges {

    private static final int MAX_RANGES = 64;

    /** A range is worth saving, or saving anew, once it spares a scan this many more entries. */
    private static final int MIN_WEIGHT = 1024;

    private final LiveKeys keys;
    private final LiveSegments segments;

    // What the open found: the ranges, and the handle and lowest sequence of each segment.
    private List<DeadRange> restored = List.of();
    private int[] handles = {};
    private long[] minSequences = {};

    public SavedRanges(LiveKeys keys, LiveSegments segments) {
        this.keys = keys;
        this.segments = segments;
    }

    /** Takes over the ranges of the last close, before the first merge. */
    public void restore(List<DeadRange> ranges) {
        List<Segment> listed = segments.list();
        handles = new int[listed.size()];
        minSequences = new long[listed.size()];
        for (int i = 0; i < handles.length; i++) {
            handles[i] = listed.get(i).handle();
            minSequences[i] = listed.get(i).minSequence();
        }
        restored = ranges;
        keys.sorted().restore(ranges);
    }

    /** Returns the ranges for the next open. No write or merge may follow. */
    public List<DeadRange> toSave() {
        long firstMerged = Long.MAX_VALUE;
        for (int i = 0; i < handles.length; i++) {
            firstMerged =
                    segments.unreplaced(handles[i]) == null ? Math.min(firstMerged, minSequences[i]) : firstMerged;
        }
        List<DeadRange> ranges = new ArrayList<>();
        for (Span span : keys.sorted().deadRanges().heaviest(MAX_RANGES, MIN_WEIGHT)) {
            DeadRange range = reuse(span, firstMerged);
            range = range == null ? narrow(span) : range;
            if (range != null) {
                ranges.add(range);
            }
        }
        return ranges;
    }

    /** Returns the part of a span that restored ranges cover, if that is nearly all and their bounds still exist. */
    private @Nullable DeadRange reuse(Span span, long firstMerged) {
        byte[] from = null;
        byte[] to = null;
        long weight = 0;
        for (DeadRange range : restored) {
            if (range.sequence() < firstMerged
                    && range.sequence() <= span.sequence()
                    && span.contains(range.from())
                    && Bounds.compare(range.to(), span.to()) <= 0) {
                from = Bounds.compare(range.from(), from) < 0 ? range.from() : from;
                to = to == null || Bounds.compare(range.to(), to) > 0 ? range.to() : to;
                weight += range.weight();
            }
        }
        return from == null || to == null || span.weight() - weight >= MIN_WEIGHT
                ? null
                : new DeadRange(from, to, span.sequence(), span.notBefore(), Math.min(weight, span.weight()));
    }

    /** A segment that would have to be sorted is left out, which can only make the range narrower. */
    private @Nullable DeadRange narrow(Span span) {
        Predicate<Segment> searched = segment ->
                segment.minSequence() <= span.sequence() && keys.sorted().hasSortedHint(segment);
        byte[] first = keys.walkRecords(new Bounds(span.from(), span.to(), false), searched, record -> false);
        byte[] last = keys.walkRecords(new Bounds(span.from(), span.to(), true), searched, record -> false);
        return first == null || last == null || Math.max(first.length, last.length) >= Summary.MAX_KEY_LENGTH
                ? null
                : new DeadRange(first, Bounds.successor(last), span.sequence(), span.notBefore(), span.weight());
    }
}
