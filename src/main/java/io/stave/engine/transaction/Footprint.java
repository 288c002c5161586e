package io.stave.engine.transaction;

import io.stave.engine.write.ReadSet;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;

/**
 * The keys that one attempt has read and those that it has written, each as sorted, disjoint ranges. Earlier attempts
 * do not count: if a function reads other keys next time, one of these has usually changed. Immutable.
 */
final class Footprint {

    /** Bounds the memory that {@link Claims} takes for a footprint, and the time for which it holds its lock. */
    static final int MAX_OUTLINE_RANGES = 128;

    static final Footprint NONE = new Footprint(List.of(), List.of());

    private static final Comparator<Bounds> BY_START = (one, other) -> Bounds.compare(one.from(), other.from());

    private final List<Bounds> read;
    private final List<Bounds> written;
    private final List<Bounds> readOutline;
    private final List<Bounds> writeOutline;

    private Footprint(List<Bounds> read, List<Bounds> written) {
        this.read = read;
        this.written = written;
        this.readOutline = outline(read);
        this.writeOutline = outline(written);
    }

    /** Returns the keys of an attempt, and with {@code wholeRanges} also those that its cursors did not reach. */
    static Footprint of(TransactionAttempt attempt, boolean wholeRanges) {
        ReadSet ranges = attempt.rangesRead();
        return new Footprint(
                union(attempt.keysRead(), ranges == null ? List.of() : ranges.parts(wholeRanges)),
                union(attempt.keysWritten(), attempt.writes().dropped()));
    }

    /** At most {@link #MAX_OUTLINE_RANGES} ranges that cover the reads. */
    List<Bounds> readOutline() {
        return readOutline;
    }

    /** The same for the writes. */
    List<Bounds> writeOutline() {
        return writeOutline;
    }

    /** The same for these keys. */
    static List<Bounds> outline(Set<ByteBuffer> keys) {
        return outline(union(keys, List.of()));
    }

    /** Closes the gaps between the ranges with the longest common prefixes, in which other keys are least likely. */
    private static List<Bounds> outline(List<Bounds> sorted) {
        if (sorted.size() <= MAX_OUTLINE_RANGES) {
            return sorted;
        }
        int[] shared = new int[sorted.size() - 1];
        Arrays.setAll(
                shared,
                i -> Arrays.mismatch(sorted.get(i).from(), sorted.get(i + 1).from()));
        int[] ascending = shared.clone();
        Arrays.sort(ascending);
        List<Bounds> outline = new ArrayList<>();
        int first = 0;
        for (int i = 0; i < sorted.size(); i++) {
            if (i == shared.length || shared[i] < ascending[MAX_OUTLINE_RANGES - 1]) {
                outline.add(new Bounds(sorted.get(first).from(), sorted.get(i).to(), false));
                first = i + 1;
            }
        }
        return outline;
    }

    /** Whether a write of one of these keys invalidates the reads. */
    @SuppressWarnings("ByteBufferBackingArray") // an attempt wraps whole arrays
    boolean readsAny(Set<ByteBuffer> keys) {
        for (ByteBuffer key : keys) {
            if (intersect(Bounds.only(key.array()), read)) {
                return true;
            }
        }
        return false;
    }

    /** Whether either can invalidate the other. */
    boolean conflictsWith(Footprint other) {
        return intersect(written, other.read) || intersect(read, other.written);
    }

    @SuppressWarnings("ByteBufferBackingArray") // an attempt wraps whole arrays
    static List<Bounds> union(Set<ByteBuffer> keys, List<Bounds> ranges) {
        List<Bounds> all = new ArrayList<>(ranges);
        keys.forEach(key -> all.add(Bounds.only(key.array())));
        all.removeIf(Bounds::isEmpty);
        all.sort(BY_START);
        List<Bounds> merged = new ArrayList<>();
        for (Bounds next : all) {
            Bounds last = merged.isEmpty() ? null : merged.get(merged.size() - 1);
            if (last != null && last.touches(next)) {
                merged.set(merged.size() - 1, last.span(next));
            } else {
                merged.add(next);
            }
        }
        return merged;
    }

    private static boolean intersect(List<Bounds> one, List<Bounds> other) {
        if (one.size() > other.size()) {
            return intersect(other, one);
        }
        for (Bounds range : one) {
            if (intersect(range, other)) {
                return true;
            }
        }
        return false;
    }

    private static boolean intersect(Bounds range, List<Bounds> sorted) {
        int at = Collections.binarySearch(sorted, range, BY_START);
        int after = -at - 1;
        return at >= 0
                || (after > 0 && sorted.get(after - 1).contains(range.from()))
                || (after < sorted.size() && range.contains(sorted.get(after).from()));
    }
}
