package io.stave.engine.format.segment;

import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The link record at the start of a segment, which stores the final length of the previous segment. Recovery uses it to
 * detect that the previous segment has lost its tail (I4).
 *
 * <p>The length cannot go in the header, because a segment is created and listed before its predecessor is full. The
 * link is written at rollover and becomes durable with the records that follow it. If it is missing, the log never
 * reached this segment.
 */
public final class SegmentLink {

    public static final int LENGTH = RecordFormat.HEADER_LENGTH;

    private SegmentLink() {}

    /** Encodes the link record, to be written at offset {@link SegmentHeader#LENGTH}. */
    public static ByteBuffer encode(SegmentHeader header, long predecessorLength) {
        ByteBuffer link = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        RecordFormat.link(link, 0, predecessorLength);
        int unused = RecordFormat.writeChecksum(link, 0, LENGTH, mask(header));
        return link;
    }

    /**
     * Returns the length of the previous segment, or 0 if there is no valid link because the log never reached this
     * segment, it has no predecessor, or the link was lost in a crash.
     *
     * @throws IOException if the file cannot be read
     */
    public static long predecessorLength(ReadableFile file, SegmentHeader header) throws IOException {
        ByteBuffer link = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        boolean whole = file.read(link, SegmentHeader.LENGTH) == LENGTH
                && RecordFormat.kind(link, 0) == RecordKind.LINK
                && RecordFormat.verify(link, 0, LENGTH, mask(header));
        return whole ? RecordFormat.sequence(link, 0) : 0;
    }

    private static int mask(SegmentHeader header) {
        return RecordFormat.mask(header.storeId(), header.segmentId(), SegmentHeader.LENGTH);
    }
}
