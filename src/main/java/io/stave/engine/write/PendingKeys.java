package io.stave.engine.write;

import io.stave.engine.log.GroupRecords;
import io.stave.engine.log.KeyChange;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The pending writes at one moment, sorted by key, for the cursors of transactions. Each instance is derived from the
 * previous one, so a write is copied and sorted only once, and only if a cursor starts while it is pending. Immutable.
 */
public final class PendingKeys {

    static final PendingKeys NONE = new PendingKeys(new KeyChange[0], 0, 0, 0);

    private static final Comparator<KeyChange> BY_KEY = (one, other) -> Bounds.compare(one.key(), other.key());

    private final KeyChange[] sorted;
    private final int count;
    private final long firstSequence;
    private final long lastSequence;

    private PendingKeys(KeyChange[] sorted, int count, long firstSequence, long lastSequence) {
        this.sorted = sorted;
        this.count = count;
        this.firstSequence = firstSequence;
        this.lastSequence = lastSequence;
    }

    /** Returns the keys of these groups, oldest first, which are unfinished at a later moment. */
    PendingKeys update(List<WriteGroup> groups) {
        long first = Long.MAX_VALUE;
        long last = 0;
        List<KeyChange> added = new ArrayList<>();
        for (int group = groups.size() - 1; group >= 0; group--) {
            GroupRecords records = groups.get(group).records;
            if (records.count() > 0) {
                first = records.sequence(0);
                last = Math.max(last, records.lastSequence());
            }
            for (int i = records.count() - 1; i >= 0 && records.sequence(i) > lastSequence; i--) {
                if (records.changesKey(i)) {
                    added.add(records.change(i));
                }
            }
        }
        if (last == 0) {
            return NONE;
        }
        added.sort(BY_KEY); // stable, so the newest write of a key comes first
        return added.isEmpty() && first == firstSequence ? this : merge(added, first, last);
    }

    private PendingKeys merge(List<KeyChange> added, long first, long last) {
        KeyChange[] merged = new KeyChange[count + added.size()];
        int size = 0;
        int old = 0;
        KeyChange previous = null;
        for (KeyChange next : added) {
            if (previous == null || BY_KEY.compare(previous, next) != 0) {
                int at = Arrays.binarySearch(sorted, old, count, next, BY_KEY);
                size = copyUnfinished(old, at < 0 ? -at - 1 : at, first, merged, size);
                old = at < 0 ? -at - 1 : at + 1;
                merged[size++] = next;
            }
            previous = next;
        }
        return new PendingKeys(merged, copyUnfinished(old, count, first, merged, size), first, last);
    }

    /** Returns the new size of the target. */
    private int copyUnfinished(int from, int to, long first, KeyChange[] target, int size) {
        int end = size;
        for (int i = from; i < to; i++) {
            if (sorted[i].sequence() >= first) {
                target[end++] = sorted[i];
            }
        }
        return end;
    }

    public boolean contains(byte[] key) {
        int at = ceiling(key);
        return at < count && Arrays.equals(sorted[at].key(), key);
    }

    /** Returns the first write within the bounds, in scan order, or null. */
    public @Nullable KeyChange first(Bounds bounds) {
        byte[] to = bounds.to();
        int at = !bounds.descending() ? ceiling(bounds.from()) : to == null ? count - 1 : ceiling(to) - 1;
        return at >= 0 && at < count && bounds.contains(sorted[at].key()) ? sorted[at] : null;
    }

    private int ceiling(byte[] key) {
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (Bounds.compare(sorted[middle].key(), key) < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
