package io.stave.engine.disk;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The segments whose copy may exceed the usual maximum of the merge share, because a batch never spans segments (I5).
 *
 * <p>A batch is admitted only with room for its copy. That room stays reserved until a merge has split its segment.
 * None is reserved for a segment that has not had it since the open, since less than a whole copy is useless.
 *
 * <p>Thread-safe.
 */
public final class LongSegments {

    /** More than the link and the sync markers around one group, which count as garbage. */
    private static final int FRAMING_BYTES = 5 * RecordFormat.HEADER_LENGTH;

    private final LiveSegments segments;
    private final SegmentSizing sizing;

    /** The longest copy for which the disk has had room since the open. */
    private final AtomicLong maxCopy = new AtomicLong();

    LongSegments(LiveSegments segments, SegmentSizing sizing) {
        this.segments = segments;
        this.sizing = sizing;
    }

    void sawRoom(long forCopies) {
        maxCopy.accumulateAndGet(forCopies, Math::max);
    }

    /** Whether room is reserved for the segment's live records, however long they are. */
    boolean isReserved(Segment segment) {
        return isLong(segment) && segment.liveBytes() <= maxCopy.get();
    }

    boolean isLong(Segment segment) {
        return segment.liveBytes() > sizing.maxRoutineCopy() && !isOneRecord(segment);
    }

    /** False if deletes have only just made the segment short enough. Its reservation must not stop them. */
    boolean wasAlwaysReserved(Segment segment) {
        return isReserved(segment) && segment.length() - segment.tombstoneBytes() <= maxCopy.get();
    }

    /** Such a segment is either all live or all garbage, so reclaiming it needs no copy. */
    static boolean isOneRecord(Segment segment) {
        return segment.minSequence() == segment.maxSequence();
    }

    /** The segments whose split would return reserved space to puts. A compressed one might stay in one piece. */
    public List<Segment> toSplit() {
        return segments.list().stream()
                .filter(segment -> isReserved(segment) && segment.liveBytes() > sizing.maxOutputLength())
                .filter(segment -> !segment.isCompressed() && !segment.damaged())
                .toList();
    }

    /** Whether a segment is one oversized group, of which a merge could reclaim practically nothing. */
    public boolean isAllLive(Segment segment) {
        return segment.liveBytes() > sizing.now() && segment.deadBytes() + segment.tombstoneBytes() <= FRAMING_BYTES;
    }
}
