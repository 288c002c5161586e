package io.stave.engine.query.snapshot;

import io.stave.Entry;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.query.snapshot.SnapshotCursor.Extent;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Publication.LogEnd;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of the store when a snapshot was opened, which decides what the snapshot sees.
 *
 * @param end where the published part of the log ended. Records after it may be in the files already
 * @param time the clock time, in epoch milliseconds
 * @param partlyPublished whether the store had stopped in the middle of publishing the last group before {@code end}.
 *     If so, a key's latest record may not be the visible one
 * @param overlay the overlay that such a group has left in place if it contains a batch, or null
 * @param drops the drops that were unfinished. They hide their records from the snapshot even after they have ended
 */
record SnapshotPoint(
        LogEnd end,
        long time,
        SegmentSet set,
        boolean partlyPublished,
        @Nullable Overlay overlay,
        Drops drops) {

    /** An upper bound on the sequences in the snapshot. */
    long sequence() {
        return end.sequence();
    }

    boolean hasExpired(long expiry) {
        return expiry != RecordFormat.NO_EXPIRY && expiry <= time;
    }

    /** Whether an entry that was its key's latest after this point is known to be the snapshot's too. */
    boolean includes(Entry latest) {
        Instant expiry = latest.expiry();
        return !partlyPublished
                && latest.version() <= sequence()
                && (expiry == null || !hasExpired(expiry.toEpochMilli()));
    }

    /** Returns the length of a segment in the snapshot, or 0 if it had no records or did not exist at this point. */
    long length(int handle) {
        SegmentSet.Member member = set.get(handle);
        if (member == null || (member.growing() && member.segment().id() > end.segmentId())) {
            return 0;
        }
        long length = member.segment().id() == end.segmentId()
                ? end.length()
                : member.segment().length();
        return length > SegmentHeader.LENGTH ? length : 0; // an empty segment may be dropped along with its file
    }

    /** Whether the segment is part of the snapshot. */
    boolean covers(int handle) {
        return length(handle) > 0;
    }

    /** Returns a segment of the snapshot. */
    Segment segment(int handle) {
        SegmentSet.Member member = set.get(handle);
        if (member == null) {
            throw new IllegalStateException(
                    "internal error: the snapshot of version " + sequence() + " was asked for a record in segment "
                            + Integer.toUnsignedString(handle) + ", which it does not list");
        }
        return member.segment();
    }

    /** Returns a new list of the segments of the snapshot, ordered by id. */
    List<Segment> segments() {
        List<Segment> segments = new ArrayList<>(set.listed());
        segments.removeIf(segment -> !covers(segment.handle()));
        return segments;
    }

    List<Extent> extents() {
        return segments().stream()
                .map(segment -> new Extent(segment, length(segment.handle())))
                .toList();
    }
}
