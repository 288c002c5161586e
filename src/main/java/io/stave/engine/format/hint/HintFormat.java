package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.StoreId;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * The on-disk layout of a hint file. No other class depends on it. Little-endian:
 *
 * <pre>
 *   Hint --> Header, Block*, Index, Filter
 * </pre>
 *
 * <p>Header: a {@link FileHeader} with magic {@code STAVEHNT}, the segment id as its file id, and these type-specific
 * fields:
 *
 * <pre>
 *   36               44               52            56             60
 *   +----------------+----------------+-------------+--------------+
 *   | segment length | segment digest | entry count | filter bytes |
 *   | u64            | u64            | u32         | u32          |
 *   +----------------+----------------+-------------+--------------+
 * </pre>
 *
 * <p>Block: about {@value #TARGET_PAYLOAD} bytes of whole entries, sorted by key.
 *
 * <pre>
 *   0                4         8                 8 + payload length
 *   +----------------+---------+-----------------+------+
 *   | payload length | entries | entry, entry, … | crc  |
 *   | u32            | u32     |                 | u32  |
 *   +----------------+---------+-----------------+------+
 * </pre>
 *
 * <p>Entry:
 *
 * <pre>
 *   0          8        12              16           18     19      20
 *   +----------+--------+---------------+------------+------+-------+----------------+-----
 *   | sequence | offset | record length | key length | kind | flags | expiry, u64,   | key …
 *   | u64      | u32    | u32           | u16        | u8   | u8    | if flagged     |
 *   +----------+--------+---------------+------------+------+-------+----------------+-----
 * </pre>
 *
 * <p>Index: see {@link HintIndex}. Filter: the words of a {@link KeyFilter}, then a crc. Each crc is the CRC32C of the
 * preceding bytes of its block, index or filter, XORed with the {@link ChecksumMask} of that section's offset. Each
 * section type seeds the mask with its own magic, so one cannot be mistaken for another in a truncated file.
 */
final class HintFormat {

    static final long MAGIC = FileHeader.magic("STAVEHNT");

    /**
     * Versions 1 and 2 are unsorted and have no index. Versions 1 and 3 may list only the last written of several keys
     * that share a fingerprint; versions 2 and 4 list every key. Versions 5 and 6 are 3 and 4 with long keys truncated
     * in the index.
     */
    private static final int FIRST_SORTED_VERSION = 3;

    static final int NEWEST_VERSION = 6;

    private static final long FILTER_MAGIC = FileHeader.magic("STAVEFLT");
    private static final long INDEX_MAGIC = FileHeader.magic("STAVEIDX");

    /** The only record flag that an entry retains. */
    static final int EXPIRY = 1;

    static final int MAX_KEY = 65_535;

    static final int CHECKSUM_LENGTH = 4;

    private static final int SEGMENT_LENGTH_OFFSET = FileHeader.FIELDS_OFFSET;
    private static final int SEGMENT_DIGEST_OFFSET = SEGMENT_LENGTH_OFFSET + 8;
    private static final int ENTRY_COUNT_OFFSET = SEGMENT_DIGEST_OFFSET + 8;
    private static final int FILTER_BYTES_OFFSET = ENTRY_COUNT_OFFSET + 4;

    private static final int BLOCK_ENTRIES_OFFSET = 4;
    static final int BLOCK_HEADER_LENGTH = 4 + 4;

    private static final int SEQUENCE_OFFSET = 0;
    private static final int OFFSET_OFFSET = SEQUENCE_OFFSET + 8;
    private static final int RECORD_LENGTH_OFFSET = OFFSET_OFFSET + 4;
    private static final int KEY_LENGTH_OFFSET = RECORD_LENGTH_OFFSET + 4;
    private static final int KIND_OFFSET = KEY_LENGTH_OFFSET + 2;
    private static final int FLAGS_OFFSET = KIND_OFFSET + 1;
    static final int ENTRY_HEADER_LENGTH = 8 + 4 + 4 + 2 + 1 + 1;
    private static final int EXPIRY_LENGTH = 8;

    /** The maximum block payload, which fits the longest entry. */
    static final int MAX_PAYLOAD = ENTRY_HEADER_LENGTH + EXPIRY_LENGTH + MAX_KEY;

    /** The target block payload. It is small because the first seek into it reads the whole block. */
    static final int TARGET_PAYLOAD = 4 * 1024;

    static final int TARGET_BLOCK = BLOCK_HEADER_LENGTH + TARGET_PAYLOAD + CHECKSUM_LENGTH;

    static final int MAX_BLOCK = BLOCK_HEADER_LENGTH + MAX_PAYLOAD + CHECKSUM_LENGTH;

    private HintFormat() {}

    static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    // ---- versions

    /** Returns the version to write: the lowest one that describes the file. */
    static int version(boolean byKeys, boolean shortened) {
        return FIRST_SORTED_VERSION + (byKeys ? 1 : 0) + (shortened ? 2 : 0);
    }

    /** Whether the entries are sorted, and there is an index. */
    static boolean isSorted(int version) {
        return version >= FIRST_SORTED_VERSION;
    }

    /** Whether every key is listed, even if fingerprints collide. */
    static boolean listsAllKeys(int version) {
        return version % 2 == 0;
    }

    // ---- header

    static ByteBuffer header(
            int version,
            StoreId storeId,
            long segmentId,
            long segmentLength,
            long segmentDigest,
            int entries,
            int filterBytes) {
        ByteBuffer header = FileHeader.begin(MAGIC, version, storeId, segmentId);
        header.putLong(SEGMENT_LENGTH_OFFSET, segmentLength);
        header.putLong(SEGMENT_DIGEST_OFFSET, segmentDigest);
        header.putInt(ENTRY_COUNT_OFFSET, entries);
        header.putInt(FILTER_BYTES_OFFSET, filterBytes);
        FileHeader.writeChecksum(header);
        return header;
    }

    static long segmentLength(ByteBuffer header) {
        return header.getLong(SEGMENT_LENGTH_OFFSET);
    }

    static long segmentDigest(ByteBuffer header) {
        return header.getLong(SEGMENT_DIGEST_OFFSET);
    }

    static long entryCount(ByteBuffer header) {
        return Integer.toUnsignedLong(header.getInt(ENTRY_COUNT_OFFSET));
    }

    static long filterBytes(ByteBuffer header) {
        return Integer.toUnsignedLong(header.getInt(FILTER_BYTES_OFFSET));
    }

    // ---- block

    static void putBlockHeader(ByteBuffer block, int at, int payloadLength, int entries) {
        block.putInt(at, payloadLength).putInt(at + BLOCK_ENTRIES_OFFSET, entries);
    }

    static int payloadLength(ByteBuffer block, int at) {
        return block.getInt(at);
    }

    static int blockEntries(ByteBuffer block, int at) {
        return block.getInt(at + BLOCK_ENTRIES_OFFSET);
    }

    /**
     * Returns the CRC32C of {@code length} bytes at {@code at}, preserving position and limit. Not for file mappings
     * (I9).
     */
    static int checksum(ByteBuffer bytes, int at, int length) {
        int position = bytes.position();
        int limit = bytes.limit();
        CRC32C crc = new CRC32C();
        try {
            crc.update(bytes.limit(at + length).position(at));
        } finally {
            bytes.limit(limit).position(position);
        }
        return (int) crc.getValue();
    }

    static long blockSeed(StoreId storeId, long segmentId) {
        return ChecksumMask.seed(MAGIC, storeId, segmentId);
    }

    static long indexSeed(StoreId storeId, long segmentId) {
        return ChecksumMask.seed(INDEX_MAGIC, storeId, segmentId);
    }

    static long filterSeed(StoreId storeId, long segmentId) {
        return ChecksumMask.seed(FILTER_MAGIC, storeId, segmentId);
    }

    // ---- entry

    static int entryLength(int flags, int keyLength) {
        return ENTRY_HEADER_LENGTH + ((flags & EXPIRY) != 0 ? EXPIRY_LENGTH : 0) + keyLength;
    }

    static void putEntry(ByteBuffer block, int at, KeyEntry entry) {
        int flags = entry.flags() & EXPIRY;
        int keyLength = entry.keyLength();
        block.putLong(at + SEQUENCE_OFFSET, entry.sequence());
        block.putInt(at + OFFSET_OFFSET, (int) entry.offset());
        block.putInt(at + RECORD_LENGTH_OFFSET, entry.length());
        block.putShort(at + KEY_LENGTH_OFFSET, (short) keyLength);
        block.put(at + KIND_OFFSET, entry.kind().code);
        block.put(at + FLAGS_OFFSET, (byte) flags);
        if (flags != 0) {
            block.putLong(at + ENTRY_HEADER_LENGTH, entry.expiry());
        }
        block.put(keyPosition(at, flags), entry.buffer(), entry.keyPosition(), keyLength);
    }

    static void relocate(ByteBuffer block, int at, int offset, int recordLength) {
        block.putInt(at + OFFSET_OFFSET, offset).putInt(at + RECORD_LENGTH_OFFSET, recordLength);
    }

    /** Changes an entry's kind in place, which drops its expiry and so may shorten it. */
    static void toTombstone(ByteBuffer block, int at) {
        block.put(keyPosition(at, 0), block, keyPosition(at, flags(block, at)), keyLength(block, at));
        block.put(at + KIND_OFFSET, RecordKind.TOMBSTONE.code).put(at + FLAGS_OFFSET, (byte) 0);
    }

    static long sequence(ByteBuffer block, int at) {
        return block.getLong(at + SEQUENCE_OFFSET);
    }

    static int offset(ByteBuffer block, int at) {
        return block.getInt(at + OFFSET_OFFSET);
    }

    static int recordLength(ByteBuffer block, int at) {
        return block.getInt(at + RECORD_LENGTH_OFFSET);
    }

    static int keyLength(ByteBuffer block, int at) {
        return Short.toUnsignedInt(block.getShort(at + KEY_LENGTH_OFFSET));
    }

    static RecordKind kind(ByteBuffer block, int at) {
        return RecordKind.of(block.get(at + KIND_OFFSET));
    }

    static int flags(ByteBuffer block, int at) {
        return Byte.toUnsignedInt(block.get(at + FLAGS_OFFSET));
    }

    static long expiry(ByteBuffer block, int at) {
        return block.getLong(at + ENTRY_HEADER_LENGTH);
    }

    static int keyPosition(int at, int flags) {
        return at + entryLength(flags, 0);
    }

    /** Compares the key of the entry at {@code at} with {@code key}. The block must be backed by an array. */
    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    static int compareKey(ByteBuffer block, int at, byte[] key) {
        int from = keyPosition(at, flags(block, at));
        return Arrays.compareUnsigned(block.array(), from, from + keyLength(block, at), key, 0, key.length);
    }

    /** Compares the keys of two entries. The block must be backed by an array. */
    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    static int compareKeys(ByteBuffer block, int at, int other) {
        int from = keyPosition(at, flags(block, at));
        int otherFrom = keyPosition(other, flags(block, other));
        byte[] bytes = block.array();
        return Arrays.compareUnsigned(
                bytes, from, from + keyLength(block, at), bytes, otherFrom, otherFrom + keyLength(block, other));
    }

    /** The position just past the entry at {@code at}. */
    static int entryEnd(ByteBuffer block, int at) {
        return at + entryLength(flags(block, at), keyLength(block, at));
    }

    /** Whether these fields form a valid entry for a segment of {@code segmentLength} bytes. */
    static boolean isValid(
            RecordKind kind,
            int flags,
            long sequence,
            long offset,
            int recordLength,
            int keyLength,
            long segmentLength) {
        boolean shape = kind.scope() == RecordKind.Scope.KEY && sequence > 0 && keyLength >= 1 && keyLength <= MAX_KEY;
        boolean extras = (flags & (kind.isPut() ? ~EXPIRY : 0xFF)) == 0;
        return shape
                && extras
                && recordLength > keyLength
                && offset >= FileHeader.LENGTH
                && offset + recordLength <= segmentLength;
    }
}
