package io.stave.engine.readonly;

import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A reader's progress through a segment that another process is appending to. Confined to the refreshing thread.
 *
 * <pre>
 *   header | visible: synced and in the keydir | walked: complete records, not yet synced | being written | zeros
 * </pre>
 */
public final class UnsealedSegment {

    private final SegmentHeader header;
    private long visibleEnd = SegmentHeader.LENGTH;
    private long lastPublished;
    private long synced;
    private final DropChanges drops = new DropChanges();
    private long walked;
    private long lastWalked;

    // The last record that was replayed, and the last visible one.
    private long replayedOffset;
    private int replayedChecksum;
    private long shownOffset;
    private int shownChecksum;

    /** Starts with no records visible. */
    public UnsealedSegment(SegmentHeader header) {
        this.header = header;
        this.lastPublished = Math.max(0, header.baseSequence() - 1);
        walkAgain();
    }

    public long id() {
        return header.segmentId();
    }

    public SegmentHeader header() {
        return header;
    }

    /** The offset below which records are visible. */
    public long visibleEnd() {
        return visibleEnd;
    }

    /** The sequence of the last visible record, or less than the header's base sequence if there is none. */
    public long lastPublished() {
        return lastPublished;
    }

    /** The drops that the visible records begin and end. */
    DropChanges drops() {
        return drops;
    }

    /** Makes the records visible that {@link LogTailer#replay} has read. */
    public void publish(ScanResult replayed) {
        long end = replayed.end();
        visibleEnd = end;
        lastPublished = Math.max(lastPublished, replayed.maxSequence());
        drops.addAll(replayed.drops());
        shownOffset = replayedOffset;
        shownChecksum = replayedChecksum;
        if (walked < end) {
            walkAgain();
        }
    }

    /** Notes a record that the next {@link #publish} makes visible. */
    void replayed(RecordCursor record) {
        replayedOffset = record.offset();
        replayedChecksum = RecordFormat.storedChecksum(record.buffer(), record.position());
    }

    boolean showsRecords() {
        return shownOffset > 0;
    }

    /** Whether the file still has the last visible record, which an older copy of it lacks. */
    boolean isShownPartOf(ReadableFile file) throws IOException {
        ByteBuffer record = ByteBuffer.allocate(RecordFormat.HEADER_LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        return file.read(record, shownOffset) == RecordFormat.HEADER_LENGTH
                && RecordFormat.storedChecksum(record, 0) == shownChecksum;
    }

    /** The highest offset certified by a sync marker in this segment, or 0. Never decreases. */
    public long synced() {
        return synced;
    }

    /** Records a sync marker for this offset. */
    public void markSynced(long offset) {
        synced = Math.max(synced, offset);
    }

    /** The offset at which to continue scanning for sync markers. */
    public long walked() {
        return walked;
    }

    /** The sequence of the last record below {@link #walked()}. */
    public long lastWalked() {
        return lastWalked;
    }

    /** Advances past a scan that started at {@link #walked()}. */
    public void walkedOn(ScanResult result) {
        walked = result.end();
        lastWalked = Math.max(lastWalked, result.maxSequence());
    }

    /**
     * Discards progress beyond the visible records, since a failed append may have been rolled back and overwritten.
     */
    public void walkAgain() {
        walked = visibleEnd;
        lastWalked = lastPublished;
    }
}
