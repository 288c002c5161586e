package io.stave.engine.range;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.range.DeadRanges.Span;
import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Tells one walk which records are dead, and reports the long stretches of dead keys that it finds.
 *
 * <p>The ranges must have been known before the walk's segments were listed: whatever replaced a record in them is then
 * in those segments. Keys are passed in the order of the walk. Not thread-safe.
 */
final class DeadKeyFilter {

    /** A stretch is reported once it has cost this many entries; shorter ones are cheaper to walk than to remember. */
    static final int MIN_STRETCH = 32;

    /** Limits the work for each run at the start of a walk. Further ranges are skipped when the walk reaches them. */
    private static final int MAX_RANGES_AT_START = 4;

    private final DeadRanges known;
    private final Bounds bounds;
    private final long published;
    private final long time;
    private final Consumer<Span> found;
    private final int step;
    private final int first;

    /** The index of the range that the walk is in, or reaches next. */
    private int index;

    /** The latest expiry that the walk has relied on. */
    private long notBefore = Long.MIN_VALUE;

    /** The key after which the current stretch began; null in the first stretch. */
    private byte @Nullable [] lastLive;

    private long wasted;

    /**
     * Creates the filter of a walk.
     *
     * @param published all records up to this sequence are published and part of the walk; 0 if that is not known
     * @param time decides what has expired, in epoch milliseconds
     * @param found receives new ranges
     */
    DeadKeyFilter(DeadRanges known, Bounds bounds, long published, long time, Consumer<Span> found) {
        this.known = known;
        this.bounds = bounds;
        this.published = published;
        this.time = time;
        this.found = found;
        this.step = bounds.descending() ? -1 : 1;
        this.first = bounds.descending() ? known.lastBefore(bounds.to()) : known.firstFrom(bounds.from());
        this.index = first;
    }

    /** A filter that lets every key through, tombstones included. */
    static DeadKeyFilter none(Bounds bounds) {
        return new DeadKeyFilter(DeadRanges.NONE, bounds, 0, Long.MIN_VALUE, span -> {});
    }

    /** Returns the bounds that are left for a run without records after {@code maxSequence}; null if none are. */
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
                ? DeadRanges.compare(rest.to(), span.to()) <= 0
                : DeadRanges.compare(span.from(), rest.from()) <= 0;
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
        return bounds.descending() ? DeadRanges.compare(key, span.from()) < 0 : DeadRanges.compare(span.to(), key) <= 0;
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

    /** Returns the part of the bounds that the walk reaches after a range; null if there is none. */
    @Nullable
    Bounds beyond(Span span) {
        byte[] from = bounds.descending() ? bounds.from() : span.to();
        byte[] to = bounds.descending() ? span.from() : bounds.to();
        return from == null || DeadRanges.compare(from, to) >= 0 ? null : new Bounds(from, to, bounds.descending());
    }

    /** Whether a key is dead, given its newest record in the walk. An unpublished record decides nothing. */
    boolean isDead(byte[] key, long sequence, boolean tombstone, long expiry) {
        return covering(key, sequence) != null
                || (sequence <= published && (tombstone || (expiry != RecordFormat.NO_EXPIRY && hasPassed(expiry))));
    }

    /** Counts entries that the walk has read in vain. */
    void wasted(int entries) {
        wasted += entries;
    }

    /** Whether the current stretch is the first, and will be reported. */
    boolean startedSlowly() {
        return lastLive == null && wasted >= MIN_STRETCH;
    }

    /**
     * Reports that all records from {@code key} to the end of the bounds are dead if they are older than
     * {@code oldestLive}. This spares later walks a seek in each of {@code runs} runs that have nothing there.
     */
    void onlyNewerFrom(byte[] key, long oldestLive, int runs) {
        if (oldestLive <= published) {
            byte[] from = bounds.descending() ? bounds.from() : key.clone();
            byte[] to = bounds.descending() ? successor(key) : bounds.to();
            found.accept(new Span(from, to, oldestLive - 1, notBefore, runs));
        }
    }

    /** Whether the record with this sequence is known to have replaced the older ones of its key. */
    boolean isPublished(long sequence) {
        return sequence <= published;
    }

    /** Ends the current stretch before a key that may be live, or with null at the end of the bounds. */
    void endStretch(byte @Nullable [] live) {
        if (wasted >= MIN_STRETCH && published > 0) {
            byte[] below = bounds.descending() ? live : lastLive;
            byte[] above = bounds.descending() ? lastLive : live;
            byte[] from = below == null ? bounds.from() : successor(below);
            found.accept(new Span(from, above == null ? bounds.to() : above, published, notBefore, wasted));
        }
        lastLive = live;
        wasted = 0;
    }

    private static byte[] successor(byte[] key) {
        return Arrays.copyOf(key, key.length + 1);
    }
}
