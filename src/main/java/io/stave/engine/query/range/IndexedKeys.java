package io.stave.engine.query.range;

import io.stave.engine.keydir.Location;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.query.rangeindex.Leaf;
import io.stave.engine.query.rangeindex.LeafLocations;
import io.stave.engine.query.rangeindex.RangeIndex;
import io.stave.engine.read.ReadAhead;
import io.stave.internal.Bounds;
import io.stave.internal.NoInline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys of a range from the leaves of the {@link RangeIndex}. At the first gap, or a leaf that is too new for
 * its reader, it continues in the segments for the rest of the range.
 */
public final class IndexedKeys extends CandidateKeys implements ReadAhead.KnownLocations {

    /** The sequence of a reader that sees the latest writes. */
    static final long LATEST = Long.MAX_VALUE;

    /** Merges the reader's segments. */
    public interface Segments {
        MergedKeys open(Bounds bounds) throws IOException;
    }

    private final RangeIndex index;
    private final LiveKeys store;
    private final Segments segments;
    private final long sequence;
    private final long time;

    /** What remains after the current leaf, or null if nothing does. */
    private @Nullable Bounds rest;

    private @Nullable Leaf leaf;
    private long stamp;

    /** Whether the scan has met a gap that earlier scans have earned a fill for. */
    private boolean reportsGap;

    private int unreportedKeys;

    // The positions in the leaf that remain: from the next one up to the end, which is exclusive.
    private int next;
    private int end;
    private final int step;

    private byte[] key = {};
    private long expiry;
    private @Nullable MergedKeys merged;
    private @Nullable ScanWorkspace workspace;

    /** {@code time} is the reader's clock time, in epoch milliseconds. */
    IndexedKeys(RangeIndex index, LiveKeys store, Bounds bounds, long sequence, long time, Segments segments) {
        this.index = index;
        this.store = store;
        this.rest = bounds.isEmpty() ? null : bounds;
        this.step = bounds.descending() ? -1 : 1;
        this.sequence = sequence;
        this.time = time;
        this.segments = segments;
    }

    @Override
    boolean next() throws IOException {
        while (merged == null) {
            if (leaf != null && nextInLeaf(leaf)) {
                return true;
            }
            Bounds remaining = rest;
            if (remaining == null) {
                return false;
            }
            if (leaf != null) {
                StackGuard.ensureRoom(); // a later call of the cursor may have less than its first
            }
            if (!enterLeaf(remaining)) {
                long start = index.pacer().now();
                NoInline.run(IndexedKeys::openSegments, this);
                boolean found = Objects.requireNonNull(merged).next();
                index.pacer().missed(start);
                if (reportsGap) {
                    store.missed(remaining);
                }
                return found;
            }
        }
        boolean found = merged.next();
        if (found && reportsGap && ++unreportedKeys == index.fillKeys()) { // so a long scan is indexed as a whole
            unreportedKeys = 0;
            StackGuard.ensureRoom();
            store.missed(Objects.requireNonNull(rest).startAt(merged.key().clone()));
        }
        return found;
    }

    private void openSegments() throws IOException {
        merged = segments.open(Objects.requireNonNull(rest));
    }

    private boolean nextInLeaf(Leaf current) {
        boolean passedExpired = false;
        while (next != end && current.hasExpired(next, time)) {
            passedExpired = true;
            next += step;
        }
        if (passedExpired) {
            index.dropExpired(current, time);
        }
        if (next == end) {
            return false;
        }
        key = current.key(next);
        expiry = current.expiry(next);
        next += step;
        return true;
    }

    private boolean enterLeaf(Bounds remaining) {
        boolean descending = remaining.descending();
        byte[] start = descending ? remaining.to() : remaining.from();
        index.scanned(time);
        stamp = index.stamp();
        Leaf found = index.find(start, descending);
        if (found != null && leaf == null) {
            index.pacer().hit();
        }
        reportsGap = found == null && index.pacer().mayFill();
        if (found == null
                || found.validity().removedAt() > sequence
                || found.validity().notBefore() > time) {
            return false;
        }
        int low = found.countBefore(remaining.from());
        int high = found.countBefore(remaining.to());
        next = descending ? high - 1 : low;
        end = descending ? low - 1 : high;
        byte[] from = descending ? remaining.from() : found.to();
        byte[] to = descending ? found.from() : remaining.to();
        rest = from == null || Bounds.compare(from, to) >= 0 ? null : new Bounds(from, to, descending);
        leaf = found;
        return true;
    }

    @Override
    List<byte[]> peek(int count) {
        if (merged != null) {
            return merged.peek(count);
        }
        List<byte[]> keys = new ArrayList<>(count);
        keys.add(key.clone()); // the arrays may be passed to the application
        for (int i = next; leaf != null && i != end && keys.size() < count; i += step) {
            if (!leaf.hasExpired(i, time)) {
                keys.add(leaf.key(i));
            }
        }
        return keys;
    }

    /** The positions are those of {@link #peek}, which skips no key of a leaf that has locations. */
    @Override
    public boolean get(int i, Location into) {
        LeafLocations locations = Objects.requireNonNull(leaf).locations();
        return locations != null && locations.get(next + (i - 1) * step, into);
    }

    @Override
    public void learn(Location[] at, int found) {
        leaf = index.remember(Objects.requireNonNull(leaf), stamp, next - step, step, at, found);
    }

    @Override
    public byte[] key() {
        return merged == null ? key : merged.key();
    }

    @Override
    public long expiry() {
        return merged == null ? expiry : merged.expiry();
    }

    @Override
    public @Nullable MergedKeys located() {
        return merged;
    }

    @Override
    public boolean isExact() {
        if (merged != null) {
            return false;
        }
        long changedAt = Objects.requireNonNull(leaf).validity().changedAt();
        return sequence == LATEST
                ? changedAt <= store.published() && (stamp & 1) == 0 && stamp == index.stamp()
                : changedAt <= sequence;
    }

    @Override
    ScanLengths lengths() {
        if (workspace == null && merged != null) {
            return merged.lengths();
        }
        if (workspace == null) {
            workspace = store.sorted().takeWorkspace();
        }
        return workspace.lengths();
    }

    @Override
    void close() {
        if (merged != null) {
            merged.close();
        }
        if (workspace != null) {
            workspace.recycle();
        }
    }
}
