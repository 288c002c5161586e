package io.stave.engine.format.segment;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The header of a segment file: a {@link FileHeader} with magic {@code STAVESEG} and these type-specific fields:
 *
 * <pre>
 *   36              44              52         60
 *   +---------------+---------------+----------+
 *   | base sequence | predecessor   | nonce    |
 *   | u64           | u64           | u64      |
 *   +---------------+---------------+----------+
 * </pre>
 *
 * <p>It is written and synced before the segment is needed, and never changes. Information that is known only at
 * rollover goes into the {@link SegmentLink}.
 *
 * @param storeId the store that wrote the segment
 * @param segmentId the id of this segment
 * @param baseSequence a lower bound on the segment's sequences; 0 for merge output
 * @param predecessorId the previous segment in the log, or 0 for a writer's first segment
 * @param compressed whether the segment has a dictionary, which requires format version 2
 * @param allowsDrops whether it may hold the records of drops, which requires version 3. It is not compressed then
 * @param nonce tells this file from one of the same name in another copy of the store; 0 in older files
 */
public record SegmentHeader(
        StoreId storeId,
        long segmentId,
        long baseSequence,
        long predecessorId,
        boolean compressed,
        boolean allowsDrops,
        long nonce) {

    /** The encoded length, which is also the offset of the first record. */
    public static final int LENGTH = FileHeader.LENGTH;

    /** {@code STAVESEG}. */
    public static final long MAGIC = FileHeader.magic("STAVESEG");

    /** The highest format version that can be read. It is written only by a store that has dropped a range. */
    public static final int VERSION = 3;

    private static final int COMPRESSED_VERSION = 2;
    private static final int UNCOMPRESSED_VERSION = 1;

    private static final int BASE_SEQUENCE_OFFSET = FileHeader.FIELDS_OFFSET;
    private static final int PREDECESSOR_OFFSET = BASE_SEQUENCE_OFFSET + 8;
    private static final int NONCE_OFFSET = PREDECESSOR_OFFSET + 8;

    /** Creates the header of an uncompressed segment, without a nonce. */
    public SegmentHeader(StoreId storeId, long segmentId, long baseSequence, long predecessorId) {
        this(storeId, segmentId, baseSequence, predecessorId, false, false, 0);
    }

    /** Encodes the header into a new buffer, ready for writing. */
    public ByteBuffer encode() {
        int version = allowsDrops ? VERSION : compressed ? COMPRESSED_VERSION : UNCOMPRESSED_VERSION;
        ByteBuffer header = FileHeader.begin(MAGIC, version, storeId, segmentId);
        header.putLong(BASE_SEQUENCE_OFFSET, baseSequence);
        header.putLong(PREDECESSOR_OFFSET, predecessorId);
        header.putLong(NONCE_OFFSET, nonce);
        FileHeader.writeChecksum(header);
        return header;
    }

    /**
     * Reads a segment header and verifies its checksum and identity.
     *
     * @throws CorruptionException if it is corrupt, or belongs to another segment or store
     * @throws FormatVersionException if a newer release wrote it
     * @throws IOException if the file cannot be read
     */
    public static SegmentHeader read(ReadableFile file, StoreId storeId, long segmentId) throws IOException {
        ByteBuffer header = FileHeader.read(file, MAGIC, VERSION);
        FileHeader.verifyIdentity(header, file.name(), storeId, segmentId);
        return decode(header);
    }

    /**
     * Reads and verifies a segment header without checking its identity.
     *
     * @throws CorruptionException if it is corrupt
     * @throws FormatVersionException if a newer release wrote it
     * @throws IOException if the file cannot be read
     */
    public static SegmentHeader read(ReadableFile file) throws IOException {
        return decode(FileHeader.read(file, MAGIC, VERSION));
    }

    private static SegmentHeader decode(ByteBuffer header) {
        return new SegmentHeader(
                FileHeader.storeId(header),
                FileHeader.id(header),
                header.getLong(BASE_SEQUENCE_OFFSET),
                header.getLong(PREDECESSOR_OFFSET),
                FileHeader.version(header) == COMPRESSED_VERSION,
                FileHeader.version(header) == VERSION,
                header.getLong(NONCE_OFFSET));
    }
}
