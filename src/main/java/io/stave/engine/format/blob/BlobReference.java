package io.stave.engine.format.blob;

import io.stave.CorruptionException;
import io.stave.engine.io.FileHeader;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * A reference to a blob, stored as the value of a record. Little-endian:
 *
 * <pre>
 *   0                8                16              20              24
 *   +----------------+----------------+---------------+---------------+
 *   | id, u64        | length, u64    | chunk length  | checksum of   |
 *   |                |                | u32           | the table u32 |
 *   +----------------+----------------+---------------+---------------+
 * </pre>
 *
 * @param id the blob id, which determines the file name
 * @param length the value length in bytes
 * @param chunkLength the length of every chunk but the last, in bytes
 * @param tableChecksum the checksum of the blob's checksum table, which transitively covers the whole value
 */
public record BlobReference(long id, long length, int chunkLength, int tableChecksum) {

    public static final int LENGTH = 8 + 8 + 4 + 4;

    /** The minimum chunk length in bytes. */
    public static final int MIN_CHUNK = 512;

    /** The maximum chunk length: 64 MiB. */
    public static final int MAX_CHUNK = 1 << 26;

    /** The maximum number of chunks, whose checksums are all held in memory. */
    public static final int MAX_CHUNKS = 1 << 27;

    /**
     * Validates the lengths.
     *
     * @throws IllegalArgumentException if they are out of range
     */
    public BlobReference {
        if (length < 0 || chunkLength < MIN_CHUNK || chunkLength > MAX_CHUNK || length / chunkLength >= MAX_CHUNKS) {
            throw new IllegalArgumentException("invalid blob size: " + length + " bytes in chunks of " + chunkLength);
        }
    }

    /** Written by hand because on Java 17 the generated method leaks the class loader of an undeployed application. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof BlobReference that
                && id == that.id
                && length == that.length
                && chunkLength == that.chunkLength
                && tableChecksum == that.tableChecksum;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(id);
    }

    /** Encodes the reference into a new buffer. */
    public ByteBuffer encode() {
        return ByteBuffer.allocate(LENGTH)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(id)
                .putLong(length)
                .putInt(chunkLength)
                .putInt(tableChecksum)
                .flip();
    }

    /**
     * Decodes a reference.
     *
     * @param bytes a little-endian buffer that holds it at {@code at}
     * @param valueLength the length of the record's value
     * @throws IllegalArgumentException if the value is not a valid reference
     */
    public static BlobReference decode(ByteBuffer bytes, int at, int valueLength) {
        if (valueLength != LENGTH) {
            throw new IllegalArgumentException("a blob reference must have " + LENGTH + " bytes, not " + valueLength);
        }
        return new BlobReference(
                bytes.getLong(at), bytes.getLong(at + 8), bytes.getInt(at + 16), bytes.getInt(at + 20));
    }

    /**
     * Decodes a reference from a record's value.
     *
     * @param file the record's file, for the error message
     * @param offset the record's offset, for the error message
     * @throws CorruptionException if the value is not a valid reference
     */
    public static BlobReference decode(byte[] value, String file, long offset) {
        try {
            return decode(ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN), 0, value.length);
        } catch (IllegalArgumentException e) {
            throw new CorruptionException(file, offset, "a reference to a blob", String.valueOf(e.getMessage()));
        }
    }

    public String file() {
        return BlobNames.blob(id);
    }

    public int chunks() {
        return (int) ((length + chunkLength - 1) / chunkLength);
    }

    /** The length of chunk {@code index}. */
    public int chunkLength(int index) {
        return (int) Math.min(chunkLength, length - (long) index * chunkLength);
    }

    /** Translates a position in the value to a file offset. */
    long offset(long position) {
        return FileHeader.LENGTH + position;
    }

    /** The expected file length. */
    public long fileLength() {
        return offset(length) + BlobTable.length(chunks());
    }
}
