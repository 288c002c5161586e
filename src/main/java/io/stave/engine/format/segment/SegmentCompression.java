package io.stave.engine.format.segment;

/**
 * How the length of a segment differs from that of an uncompressed one with the same records.
 *
 * @param dictionaryBytes the length of both dictionary records; 0 if and only if the segment is uncompressed
 * @param savedBytes by how much compression has shortened the other records
 */
public record SegmentCompression(long dictionaryBytes, long savedBytes) {

    /** An uncompressed segment. */
    public static final SegmentCompression NONE = new SegmentCompression(0, 0);

    /**
     * Validates the fields.
     *
     * @throws IllegalArgumentException if one is negative, or bytes were saved without a dictionary
     */
    public SegmentCompression {
        if (dictionaryBytes < 0 || savedBytes < 0 || (dictionaryBytes == 0 && savedBytes != 0)) {
            throw new IllegalArgumentException(
                    "invalid compression: " + dictionaryBytes + " dictionary bytes, " + savedBytes + " bytes saved");
        }
    }

    /** Whether the segment was written with compression on. Its values may still all be incompressible. */
    public boolean isCompressed() {
        return dictionaryBytes > 0;
    }

    /** Returns how long a segment of {@code length} bytes would be without compression. */
    public long uncompressedLength(long length) {
        return length - dictionaryBytes + savedBytes;
    }
}
