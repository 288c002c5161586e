package io.stave.engine.query.range;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.query.range.DeadRanges.Span;
import io.stave.internal.Bounds;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Filters deleted and expired keys out of one range scan. It reports long stretches of such keys as {@link DeadRanges},
 * so that later scans can skip them.
 *
 * <p>The known dead ranges must be read before the scan lists its segments, so that those segments contain whatever
 * superseded the records in the ranges. Keys must be passed in scan order. Not thread-safe.
 */
final class DeadKeyFilter {

    /** Limits the work per run at the start of a scan. Further ranges are skipped when the scan reaches them. */
    private static final int MAX_RANGES_AT_START = 4;

    private final DeadRanges known;
    private final Bounds bounds;
    private final long published;
    private final long time;
    private final int minStretch;
    private final Consumer<Span> found;
    private final int step;
    private final int first;

    /** The index of the range that the scan is in or reaches next. */
    private int index;

    /** The latest expiry that the scan has relied on. */
    private long notBefore = Long.MIN_VALUE;

    /** The key after which the current stretch began; null in the first stretch. */
    private byte @Nullable [] lastLive;

    private long wasted;

    /**
     * Creates the filter for one scan.
     *
     * @param published all records up to this sequence are published and included in the scan; 0 if unknown
     * @param time the time that determines expiry, in epoch milliseconds
     * @param minStretch a stretch is reported once it has cost this many entries
     * @param found receives new ranges
     */
    DeadKeyFilter(DeadRanges known, Bounds bounds, long published, long time, int minStretch, Consumer<Span> found) {
        this.known = known;
        this.bounds = bounds;
        this.published = published;
        this.time = time;
        this.minStretch = minStretch;
        this.found = found;
        this.step = bounds.descending() ? -1 : 1;
        this.first = bounds.descending() ? known.lastBefore(bounds.to()) : known.firstFrom(bounds.from());
        this.index = first;
    }

    /** Returns the bounds that remain for a run with no records above {@code maxSequence}, or null if none do. */
    @Nullable
    Bounds start(long maxSequence) {
        Bounds rest = bounds;
        for (int i = 0; i < MAX_RANGES_AT_START && rest != null; i++) {
            Span span = known.get(first + i * step);
            if (span == null || !beginsIn(rest, span) || !covers(span, maxSequence)) {
                break;
            }
            rest = beyond(span);
        }
        return rest;
    }

    private static boolean beginsIn(Bounds rest, Span span) {
        return rest.descending()
                ? Bounds.compare(rest.to(), span.to()) <= 0
                : Bounds.compare(span.from(), rest.from()) <= 0;
    }

    /** Returns the range of {@code key} if it covers all records up to {@code sequence}, else null. */
    @Nullable
    Span covering(byte[] key, long sequence) {
        Span span = known.get(index);
        while (span != null && isPassed(span, key)) {
            index += step;
            span = known.get(index);
        }
        return span != null && span.contains(key) && covers(span, sequence) ? span : null;
    }

    private boolean isPassed(Span span, byte[] key) {
        return bounds.descending() ? Bounds.compare(key, span.from()) < 0 : Bounds.compare(span.to(), key) <= 0;
    }

    private boolean covers(Span span, long sequence) {
        return sequence <= span.sequence() && hasPassed(span.notBefore());
    }

    private boolean hasPassed(long expiry) {
        if (expiry > time) {
            return false;
        }
        notBefore = Math.max(notBefore, expiry);
        return true;
    }

    /** Returns the part of the bounds that follows a range in scan order, or null if there is none. */
    @Nullable
    Bounds beyond(Span span) {
        byte[] from = bounds.descending() ? bounds.from() : span.to();
        byte[] to = bounds.descending() ? span.from() : bounds.to();
        return from == null || Bounds.compare(from, to) >= 0 ? null : new Bounds(from, to, bounds.descending());
    }

    /** Whether a key is dead, given its latest record in the scan. An unpublished record proves nothing. */
    boolean isDead(byte[] key, long sequence, boolean tombstone, long expiry) {
        return covering(key, sequence) != null
                || (sequence <= published && (tombstone || (expiry != RecordFormat.NO_EXPIRY && hasPassed(expiry))));
    }

    /** The latest expiry that the scan has relied on, in epoch milliseconds. */
    long notBefore() {
        return notBefore;
    }

    /** Counts entries that the scan read without producing a result. */
    void wasted(int entries) {
        wasted += entries;
    }

    /** Whether the current stretch is the first and is long enough to be reported. */
    boolean startedSlowly() {
        return lastLive == null && wasted >= minStretch;
    }

    /**
     * Reports that all records older than {@code oldestLive} are dead from {@code key} to the end of the bounds. This
     * saves later scans a seek in each of the {@code runs} runs that have nothing there.
     */
    void onlyNewerFrom(byte[] key, long oldestLive, int runs) {
        if (oldestLive <= published) {
            byte[] from = bounds.descending() ? bounds.from() : key.clone();
            byte[] to = bounds.descending() ? Bounds.successor(key) : bounds.to();
            found.accept(new Span(from, to, oldestLive - 1, notBefore, runs));
        }
    }

    /** Whether the record with this sequence is known to have superseded the older ones of its key. */
    boolean isPublished(long sequence) {
        return sequence <= published;
    }

    /** Ends the current stretch at a possibly live key, or at the end of the bounds if {@code live} is null. */
    void endStretch(byte @Nullable [] live) {
        if (wasted >= minStretch && published > 0) {
            byte[] below = bounds.descending() ? live : lastLive;
            byte[] above = bounds.descending() ? lastLive : live;
            byte[] from = below == null ? bounds.from() : Bounds.successor(below);
            found.accept(new Span(from, above == null ? bounds.to() : above, published, notBefore, wasted));
        }
        lastLive = live;
        wasted = 0;
    }
}
