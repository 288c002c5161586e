package io.stave.engine.transaction;

import io.stave.internal.Bounds;
import java.util.Collection;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A set of keys, as ranges that are disjoint and not adjacent. */
final class Intervals {

    /** By lower bound. */
    private final NavigableMap<byte[], Bounds> ranges = new TreeMap<>(Bounds::compare);

    /** Adds a range that is not empty. */
    void add(Bounds range) {
        Bounds joined = range;
        for (Bounds other = lastUpTo(joined.to());
                other != null && other.touches(joined);
                other = lastUpTo(joined.to())) {
            ranges.remove(other.from());
            joined = joined.span(other);
        }
        ranges.put(joined.from(), joined);
    }

    boolean contains(byte[] key) {
        Bounds range = lastUpTo(key);
        return range != null && range.contains(key);
    }

    /** In ascending order. Must not be modified. */
    Collection<Bounds> ranges() {
        return ranges.values();
    }

    /** Returns the bounds without the range that they start in, if any. The result may be empty. */
    Bounds skipStart(Bounds bounds) {
        Bounds range = lastUpTo(bounds.descending() ? bounds.to() : bounds.from());
        if (range == null) {
            return bounds;
        }
        if (bounds.descending()) {
            return Bounds.compare(bounds.to(), range.to()) <= 0
                    ? new Bounds(bounds.from(), range.from(), true)
                    : bounds;
        }
        byte[] end = range.to();
        if (end == null) {
            return new Bounds(bounds.from(), bounds.from(), false);
        }
        return Bounds.compare(bounds.from(), end) < 0 ? new Bounds(end, bounds.to(), false) : bounds;
    }

    private @Nullable Bounds lastUpTo(byte @Nullable [] key) {
        Map.Entry<byte[], Bounds> last = key == null ? ranges.lastEntry() : ranges.floorEntry(key);
        return last == null ? null : last.getValue();
    }
}
