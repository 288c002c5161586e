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

/** The keys that a transaction reads and those that it writes, each as sorted, disjoint ranges. Immutable. */
final class Footprint {

    static final Footprint NONE = new Footprint(List.of(), List.of());

    private static final Comparator<Bounds> BY_START = (one, other) -> Arrays.compareUnsigned(one.from(), other.from());

    private final List<Bounds> read;
    private final List<Bounds> written;

    private Footprint(List<Bounds> read, List<Bounds> written) {
        this.read = read;
        this.written = written;
    }

    /** Adds the keys of an attempt, and with {@code wholeRanges} also those that its cursors did not reach. */
    Footprint with(TransactionAttempt attempt, boolean wholeRanges) {
        ReadSet ranges = attempt.rangesRead();
        return new Footprint(
                union(read, attempt.keysRead(), ranges == null ? List.of() : ranges.parts(wholeRanges)),
                union(written, attempt.keysWritten(), List.of()));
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
    private static List<Bounds> union(List<Bounds> earlier, Set<ByteBuffer> keys, List<Bounds> ranges) {
        List<Bounds> all = new ArrayList<>(earlier);
        all.addAll(ranges);
        keys.forEach(key -> all.add(Bounds.only(key.array())));
        all.removeIf(Bounds::isEmpty);
        all.sort(BY_START);
        List<Bounds> merged = new ArrayList<>();
        for (Bounds next : all) {
            Bounds last = merged.isEmpty() ? null : merged.get(merged.size() - 1);
            if (last == null || Bounds.compare(last.to(), next.from()) < 0) {
                merged.add(next);
            } else if (Bounds.compare(last.to(), next.to()) < 0) {
                merged.set(merged.size() - 1, new Bounds(last.from(), next.to(), false));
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
