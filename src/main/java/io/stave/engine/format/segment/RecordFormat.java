package io.stave.engine.format.segment;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.StoreId;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The on-disk layout of a record. No other class depends on it. Little-endian:
 *
 * <pre>
 *   0                   1                   2                   3
 *   0 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0 1
 *  +---------------------------------------------------------------+
 *  |                checksum: CRC32C of the rest, XOR mask         |  0
 *  +---------------------------------------------------------------+
 *  |                          value length                         |  4
 *  +---------------------------------------------------------------+
 *  |                            sequence                           |  8
 *  |                                                               |
 *  +-------------------------------+---------------+---------------+
 *  |          key length           |     kind      |     flags     |  16
 *  +-------------------------------+---------------+---------------+
 *  |        expiry, epoch milliseconds; only with EXPIRY           |  20
 *  |                                                               |
 *  +---------------------------------------------------------------+
 *  |                              key                             ...
 *  +---------------------------------------------------------------+
 *  |                             value                            ...
 *  +---------------------------------------------------------------+
 * </pre>
 *
 * <p>The mask is derived from the store, segment and offset ({@link ChecksumMask}). {@link RecordKind} describes the
 * kinds.
 *
 * <p>Buffers must be little-endian. All access is absolute and preserves position and limit. Buffers passed to
 * {@link #checksum(ByteBuffer, int, int)}, {@link #writeChecksum} and {@link #verify} must be confined to the calling
 * thread and must not be file mappings (I9).
 */
public final class RecordFormat {

    /** Flag: an expiry field precedes the key. */
    public static final int EXPIRY = 1;

    /** Flag: the batch continues in the next record. */
    public static final int CONTINUES = 1 << 1;

    /** Flag: the value of this put is compressed; see {@link CompressedRecords}. */
    public static final int COMPRESSED = 1 << 2;

    /** The expiry value of a record that never expires. */
    public static final long NO_EXPIRY = 0;

    private static final int KNOWN_FLAGS = EXPIRY | CONTINUES;

    /** The maximum key length in bytes. */
    public static final int MAX_KEY = 65_535;

    /** The maximum length of an inline value in bytes. */
    public static final int MAX_VALUE = 16 * 1024 * 1024;

    private static final int CHECKSUM_OFFSET = 0;
    private static final int VALUE_LENGTH_OFFSET = CHECKSUM_OFFSET + 4;
    private static final int SEQUENCE_OFFSET = VALUE_LENGTH_OFFSET + 4;
    private static final int KEY_LENGTH_OFFSET = SEQUENCE_OFFSET + 8;
    private static final int KIND_OFFSET = KEY_LENGTH_OFFSET + 2;
    private static final int FLAGS_OFFSET = KIND_OFFSET + 1;

    /** The offset within a record of the first byte covered by the checksum. */
    public static final int CHECKED_FROM = CHECKSUM_OFFSET + 4;

    /** The length of the fixed header, which excludes the expiry. */
    public static final int HEADER_LENGTH = 4 + 4 + 8 + 2 + 1 + 1;

    public static final int EXPIRY_LENGTH = 8;

    public static final int SYNC_MARKER_LENGTH = HEADER_LENGTH;

    public static final int MAX_LENGTH = HEADER_LENGTH + EXPIRY_LENGTH + MAX_KEY + MAX_VALUE;

    private RecordFormat() {}

    // ---- lengths and offsets

    /** Returns the total length of a record. */
    public static int length(int keyLength, int valueLength, boolean expiry) {
        return HEADER_LENGTH + (expiry ? EXPIRY_LENGTH : 0) + keyLength + valueLength;
    }

    /** Returns where the key of the record at {@code at} starts. */
    public static int keyOffset(int at, int flags) {
        return at + HEADER_LENGTH + ((flags & EXPIRY) != 0 ? EXPIRY_LENGTH : 0);
    }

    /** Returns where the value of the record at {@code at} starts. */
    public static int valueOffset(int at, int flags, int keyLength) {
        return keyOffset(at, flags) + keyLength;
    }

    /** Whether these header fields describe a valid record. */
    public static boolean isValid(RecordKind kind, int flags, long sequence, int keyLength, int valueLength) {
        boolean lengths = keyLength >= 1 && keyLength <= MAX_KEY && valueLength >= 0 && valueLength <= MAX_VALUE;
        return switch (kind) {
            case PUT, BLOB -> {
                boolean compressible = kind == RecordKind.PUT && valueLength > CompressedRecords.PREFIX_LENGTH;
                yield lengths && (flags & ~(KNOWN_FLAGS | (compressible ? COMPRESSED : 0))) == 0 && sequence > 0;
            }
            case TOMBSTONE -> lengths && valueLength == 0 && (flags & ~CONTINUES) == 0 && sequence > 0;
            case DROP, DROP_END -> {
                boolean begins =
                        keyLength >= 0 && keyLength <= MAX_KEY && valueLength >= 1 && valueLength <= MAX_KEY + 1;
                boolean ends = keyLength == 0 && valueLength == Long.BYTES;
                yield (kind == RecordKind.DROP ? begins : ends) && (flags & ~CONTINUES) == 0 && sequence > 0;
            }
            case SYNC_MARKER, LINK ->
                keyLength == 0 && valueLength == 0 && flags == 0 && sequence >= SegmentHeader.LENGTH;
            case DICTIONARY ->
                keyLength == 0
                        && valueLength >= 0
                        && valueLength <= Dictionary.MAX_LENGTH
                        && flags == 0
                        && sequence == 0;
            case INVALID -> false;
        };
    }

    // ---- writing

    /**
     * Writes a record header, except for the checksum. The caller then writes the expiry, the key at {@link #keyOffset}
     * and the value at {@link #valueOffset}, and calls {@link #writeChecksum}.
     *
     * @throws IllegalArgumentException if the fields are invalid
     */
    public static void putHeader(
            ByteBuffer target, int at, RecordKind kind, int flags, long sequence, int keyLength, int valueLength) {
        if (!isValid(kind, flags, sequence, keyLength, valueLength)) {
            throw new IllegalArgumentException("invalid record header: "
                    + describe(kind.code, flags, keyLength, valueLength) + ", sequence " + sequence);
        }
        target.putInt(at + VALUE_LENGTH_OFFSET, valueLength);
        target.putLong(at + SEQUENCE_OFFSET, sequence);
        target.putShort(at + KEY_LENGTH_OFFSET, (short) keyLength);
        target.put(at + KIND_OFFSET, kind.code);
        target.put(at + FLAGS_OFFSET, (byte) flags);
    }

    /** Overwrites the sequence, which for a large batch is known only when it is appended. Invalidates the checksum. */
    public static void putSequence(ByteBuffer target, int at, long sequence) {
        target.putLong(at + SEQUENCE_OFFSET, sequence);
    }

    /** Overwrites the flags, as a merge does to clear {@link #CONTINUES}. Invalidates the checksum. */
    public static void putFlags(ByteBuffer target, int at, int flags) {
        target.put(at + FLAGS_OFFSET, (byte) flags);
    }

    /** Writes the expiry in epoch milliseconds. The record must have the {@link #EXPIRY} flag. */
    public static void putExpiry(ByteBuffer target, int at, long expiry) {
        target.putLong(at + HEADER_LENGTH, expiry);
    }

    /**
     * Writes a sync marker of {@link #SYNC_MARKER_LENGTH} bytes, except for the checksum.
     *
     * @param syncedOffset the offset up to which the segment has been synced
     */
    public static void syncMarker(ByteBuffer target, int at, long syncedOffset) {
        putHeader(target, at, RecordKind.SYNC_MARKER, 0, syncedOffset, 0, 0);
    }

    /**
     * Writes a link record of {@link SegmentLink#LENGTH} bytes, except for the checksum.
     *
     * @param predecessorLength the used length of the previous segment
     */
    static void link(ByteBuffer target, int at, long predecessorLength) {
        putHeader(target, at, RecordKind.LINK, 0, predecessorLength, 0, 0);
    }

    /** Computes, stores and returns the masked checksum of a complete record. */
    public static int writeChecksum(ByteBuffer record, int at, int length, int mask) {
        int stored = checksum(record, at, length) ^ mask;
        putChecksum(record, at, stored);
        return stored;
    }

    /** Stores a masked checksum that the caller computed incrementally. */
    public static void putChecksum(ByteBuffer record, int at, int stored) {
        record.putInt(at + CHECKSUM_OFFSET, stored);
    }

    // ---- checksums

    /** Whether the checksum of the record at {@code at} is correct. */
    public static boolean verify(ByteBuffer record, int at, int length, int mask) {
        return storedChecksum(record, at) == (checksum(record, at, length) ^ mask);
    }

    /** Returns the unmasked CRC32C of a record, excluding the checksum field. */
    public static int checksum(ByteBuffer record, int at, int length) {
        return checksum(new CRC32C(), record, at, length);
    }

    /** Computes the unmasked checksum, resetting and reusing {@code crc}. */
    public static int checksum(CRC32C crc, ByteBuffer record, int at, int length) {
        int position = record.position();
        int limit = record.limit();
        crc.reset();
        try {
            crc.update(record.limit(at + length).position(at + CHECKED_FROM));
        } finally {
            record.limit(limit).position(position);
        }
        return (int) crc.getValue();
    }

    /** Returns the checksum mask for a record at file offset {@code offset}. */
    public static int mask(StoreId storeId, long segmentId, long offset) {
        return ChecksumMask.at(maskSeed(storeId, segmentId), offset);
    }

    /** Returns the per-segment seed for {@link ChecksumMask#at}. */
    public static long maskSeed(StoreId storeId, long segmentId) {
        return ChecksumMask.seed(SegmentHeader.MAGIC, storeId, segmentId);
    }

    // ---- reading; the fields of an unverified record may contain anything

    /** The checksum as stored, mask included. */
    public static int storedChecksum(ByteBuffer record, int at) {
        return record.getInt(at + CHECKSUM_OFFSET);
    }

    /** The value length, which can be negative only in an invalid record. */
    public static int valueLength(ByteBuffer record, int at) {
        return record.getInt(at + VALUE_LENGTH_OFFSET);
    }

    /** The sequence field. A sync marker stores the synced offset here, and a link the previous segment's length. */
    public static long sequence(ByteBuffer record, int at) {
        return record.getLong(at + SEQUENCE_OFFSET);
    }

    public static int keyLength(ByteBuffer record, int at) {
        return Short.toUnsignedInt(record.getShort(at + KEY_LENGTH_OFFSET));
    }

    public static RecordKind kind(ByteBuffer record, int at) {
        return RecordKind.of(record.get(at + KIND_OFFSET));
    }

    public static int flags(ByteBuffer record, int at) {
        return Byte.toUnsignedInt(record.get(at + FLAGS_OFFSET));
    }

    /** The expiry in epoch milliseconds, or {@link #NO_EXPIRY}. */
    public static long expiry(ByteBuffer record, int at) {
        return (flags(record, at) & EXPIRY) != 0 ? record.getLong(at + HEADER_LENGTH) : NO_EXPIRY;
    }

    /** Where in the buffer the key starts. */
    public static int keyPosition(ByteBuffer record, int at) {
        return keyOffset(at, flags(record, at));
    }

    /** The length of the record's head: its header, expiry and key. */
    public static int headLength(ByteBuffer record, int at) {
        return valueOffset(0, flags(record, at), keyLength(record, at));
    }

    /** The length of the whole record according to its header. It fits an int if the header is valid. */
    public static long claimedLength(ByteBuffer record, int at) {
        return (long) headLength(record, at) + valueLength(record, at);
    }

    /** Whether the header's fields are {@linkplain #isValid valid}. The checksum is not verified. */
    public static boolean hasValidHeader(ByteBuffer record, int at) {
        return isValid(
                kind(record, at),
                flags(record, at),
                sequence(record, at),
                keyLength(record, at),
                valueLength(record, at));
    }

    /** Formats a record's header for an error message. */
    static String describe(ByteBuffer record, int at) {
        int code = Byte.toUnsignedInt(record.get(at + KIND_OFFSET));
        return describe(code, flags(record, at), keyLength(record, at), valueLength(record, at));
    }

    private static String describe(int kind, int flags, int keyLength, int valueLength) {
        return "kind " + kind + ", flags " + flags + ", key length " + keyLength + ", value length "
                + Integer.toUnsignedString(valueLength);
    }
}
