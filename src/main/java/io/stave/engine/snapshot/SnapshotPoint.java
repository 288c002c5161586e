package io.stave.engine.snapshot;

import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.segments.Overlay;
import java.util.ArrayList;
import java.util.List;
import org.agrona.collections.Hashing;
import org.agrona.collections.Int2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/** The point in time of a snapshot: how far sequences, clock and segments had come. Immutable. */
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
        // Without the cached iterator of the map, which threads must not share.
        this.byHandle = new Int2ObjectHashMap<>(2 * extents.size() + 8, Hashing.DEFAULT_LOAD_FACTOR, false);
        extents.forEach(extent -> byHandle.put(extent.segment.handle(), extent));
    }

    /**
     * Captures the present; called while nothing is being published.
     *
     * @param published the largest sequence that was published
     * @param now the time of the clock, in epoch milliseconds
     * @param listed the segments that make up the store
     * @param overlay the overlay that stays for ever, because the store has stopped in the middle of a batch; else null
     */
    static SnapshotPoint now(long published, long now, List<Segment> listed, @Nullable Overlay overlay) {
        List<Extent> extents = new ArrayList<>();
        long sequence = published;
        for (Segment segment : listed) {
            long length = segment.length();
            // One without records may be dropped, file and all.
            if (length > SegmentHeader.LENGTH) {
                extents.add(new Extent(segment, length));
                // If the store has stopped, records may have been appended and published only in part. What is visible
                // counts.
                sequence = Math.max(sequence, segment.maxSequence());
            }
        }
        return new SnapshotPoint(sequence, sequence > published, now, extents, overlay);
    }

    /** No record of the snapshot has a larger sequence. */
    long sequence() {
        return sequence;
    }

    /**
     * Whether the store had stopped and may have records that were appended and never published. Then the newest record
     * of a key need not be the one that counts.
     */
    boolean partlyPublished() {
        return partlyPublished;
    }

    /** The time of the clock, in epoch milliseconds. */
    long time() {
        return time;
    }

    /** The overlay that stays for ever, or null. */
    @Nullable
    Overlay overlay() {
        return overlay;
    }

    /** The segments with records, by id. */
    List<Extent> extents() {
        return extents;
    }

    /** Returns the extent of a segment, or null if it did not exist then, or had no records. */
    @Nullable
    Extent extent(int handle) {
        return byHandle.get(handle);
    }

    /** Whether the segment existed then and had records. */
    boolean covers(Segment segment) {
        return byHandle.containsKey(segment.handle());
    }
}
