package io.stave.engine.snapshot;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.Segment;
import java.util.ArrayList;
import java.util.List;
import org.agrona.collections.Hashing;
import org.agrona.collections.Int2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/** The point in time of a snapshot: its sequence, clock time and segment lengths. Immutable. */
final class SnapshotPoint {

    private final long sequence;
    private final boolean partlyPublished;
    private final long time;
    private final List<Extent> extents;
    private final Int2ObjectHashMap<Extent> byHandle;
    private final @Nullable Overlay overlay;

    /** A segment and its length when the snapshot was opened. */
    record Extent(Segment segment, long length) {}

    private SnapshotPoint(
            long sequence, boolean partlyPublished, long time, List<Extent> extents, @Nullable Overlay overlay) {
        this.sequence = sequence;
        this.partlyPublished = partlyPublished;
        this.time = time;
        this.extents = List.copyOf(extents);
        this.overlay = overlay;
        // Disable the map's cached iterator, which threads must not share.
        this.byHandle = new Int2ObjectHashMap<>(2 * extents.size() + 8, Hashing.DEFAULT_LOAD_FACTOR, false);
        extents.forEach(extent -> byHandle.put(extent.segment.handle(), extent));
    }

    /**
     * Captures the current state. Must be called while nothing is being published.
     *
     * @param published the highest published sequence
     * @param now the clock time, in epoch milliseconds
     * @param listed the segments that make up the store
     * @param overlay the overlay left permanently in place if the store stopped in the middle of a batch, or null
     */
    static SnapshotPoint now(long published, long now, List<Segment> listed, @Nullable Overlay overlay) {
        List<Extent> extents = new ArrayList<>(listed.size());
        long sequence = published;
        for (Segment segment : listed) {
            long length = segment.length();
            // An empty segment may be dropped along with its file.
            if (length > SegmentHeader.LENGTH) {
                extents.add(new Extent(segment, length));
                // If the store has stopped, appended records may be only partly published. Include whatever is visible.
                sequence = Math.max(sequence, segment.maxSequence());
            }
        }
        return new SnapshotPoint(sequence, sequence > published, now, extents, overlay);
    }

    /** An upper bound on the sequences in the snapshot. */
    long sequence() {
        return sequence;
    }

    /**
     * Whether the store had stopped with records appended but never published. If so, a key's latest record may not be
     * the visible one.
     */
    boolean partlyPublished() {
        return partlyPublished;
    }

    /** The clock time, in epoch milliseconds. */
    long time() {
        return time;
    }

    boolean hasExpired(long expiry) {
        return expiry != RecordFormat.NO_EXPIRY && expiry <= time;
    }

    /** The segments of the {@link #extents}. */
    List<Segment> segments() {
        List<Segment> segments = new ArrayList<>(extents.size());
        extents.forEach(extent -> segments.add(extent.segment));
        return segments;
    }

    /** The permanent overlay of a stopped store, or null. */
    @Nullable
    Overlay overlay() {
        return overlay;
    }

    /** The non-empty segments, ordered by id. */
    List<Extent> extents() {
        return extents;
    }

    /** Returns the extent of a segment, or null if it was empty or did not exist at this point. */
    @Nullable
    Extent extent(int handle) {
        return byHandle.get(handle);
    }

    /** Whether the segment existed and was non-empty at this point. */
    boolean covers(Segment segment) {
        return byHandle.containsKey(segment.handle());
    }
}
