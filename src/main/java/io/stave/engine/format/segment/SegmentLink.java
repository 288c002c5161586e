package io.stave.engine.format.segment;

import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The first record of a segment that follows another one: how many bytes were in use in that one when the log went on
 * here. With it recovery notices if the previous segment has lost its end (I4).
 *
 * <p>A segment is created and listed before the previous one is full, when that length is not known yet. So it cannot
 * be in the header. The link is written when the log reaches the segment, and is durable together with the records
 * behind it; if it is missing, the log did not get here.
 */
public final class SegmentLink {

    /** Bytes of a link. */
    public static final int LENGTH = RecordFormat.HEADER_LENGTH;

    private SegmentLink() {}

    /** Returns the link of a segment as it is on disk, at the offset {@link SegmentHeader#LENGTH}. */
    public static ByteBuffer encode(SegmentHeader header, long predecessorLength) {
        ByteBuffer link = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        RecordFormat.link(link, 0, predecessorLength);
        int unused = RecordFormat.writeChecksum(link, 0, LENGTH, mask(header));
        return link;
    }

    /**
     * Returns the length of the previous segment, or 0 if there is no valid link: the log has not reached this segment,
     * there is no previous one, or a crash has lost the link.
     *
     * @throws IOException if the file cannot be read
     */
    public static long predecessorLength(ReadableFile file, SegmentHeader header) throws IOException {
        ByteBuffer link = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        boolean whole = file.read(link, SegmentHeader.LENGTH) == LENGTH
                && RecordFormat.kind(link, 0) == RecordFormat.LINK
                && RecordFormat.verify(link, 0, LENGTH, mask(header));
        return whole ? RecordFormat.sequence(link, 0) : 0;
    }

    private static int mask(SegmentHeader header) {
        return RecordFormat.mask(header.storeId(), header.segmentId(), SegmentHeader.LENGTH);
    }
}
