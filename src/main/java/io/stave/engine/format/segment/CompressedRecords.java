package io.stave.engine.format.segment;

import io.stave.CorruptionException;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;

/**
 * Reads the records that only a compressed segment has:
 *
 * <pre>
 *   Segment          --> Header Dictionary Record* Dictionary
 *   compressed value --> uncompressed length u32, Zstandard frame
 * </pre>
 *
 * <p>The dictionary is part of the segment, so it is synced, copied and deleted together with the values that need it.
 * Its two copies are at opposite ends, where one bad sector or a truncation cannot reach both (I15).
 */
public final class CompressedRecords {

    /** The bytes of a compressed value that precede its frame. */
    public static final int PREFIX_LENGTH = 4;

    private CompressedRecords() {}

    /** Returns a segment's dictionary from either copy, or null if neither is intact. Does not use the header. */
    public static @Nullable Dictionary readDictionary(ReadableFile file, StoreId storeId, long segmentId)
            throws IOException {
        return readDictionary(file, RecordFormat.maskSeed(storeId, segmentId));
    }

    static @Nullable Dictionary readDictionary(ReadableFile file, long maskSeed) throws IOException {
        long end = file.length();
        int longest = RecordFormat.HEADER_LENGTH + Dictionary.MAX_LENGTH;
        RecordWindow window = new RecordWindow();
        window.open(file, maskSeed, Math.min(end, SegmentHeader.LENGTH + longest));
        Dictionary found = dictionaryAt(window, SegmentHeader.LENGTH);
        // The length of a damaged first copy cannot be trusted, so try every offset at which the second could start.
        window.open(file, maskSeed, end);
        for (long at = Math.max(SegmentHeader.LENGTH, end - longest); found == null && at < end; at++) {
            found = dictionaryAt(window, at);
        }
        return found;
    }

    private static @Nullable Dictionary dictionaryAt(RecordWindow window, long at) throws IOException {
        boolean valid = window.loadRaw(at, RecordFormat.HEADER_LENGTH)
                && RecordFormat.kind(window.buffer(), window.position(at)) == RecordKind.DICTIONARY
                && window.load(at) > 0;
        if (!valid) {
            return null;
        }
        ByteBuffer buffer = window.buffer();
        int position = window.position(at);
        byte[] content = new byte[RecordFormat.valueLength(buffer, position)];
        buffer.get(RecordFormat.valueOffset(position, 0, 0), content);
        return Dictionary.of(content);
    }

    /** Returns the uncompressed length of the compressed value that starts at {@code at}. */
    static int uncompressedLength(byte[] bytes, int at) {
        return (bytes[at] & 0xFF) | (bytes[at + 1] & 0xFF) << 8 | (bytes[at + 2] & 0xFF) << 16 | bytes[at + 3] << 24;
    }

    /**
     * Decompresses the value of a record whose checksum has been verified (I4).
     *
     * @param dictionary the segment's dictionary, or null if it is lost
     * @param file the segment's name, for error messages
     * @param offset the record's offset, likewise
     * @throws CorruptionException if the dictionary is lost or the value is invalid
     */
    public static byte[] decompress(
            @Nullable Dictionary dictionary, byte[] bytes, int at, int length, String file, long offset) {
        if (dictionary == null) {
            throw new CorruptionException(
                    file,
                    offset,
                    "a dictionary for this compressed value",
                    "that both copies are damaged",
                    "All compressed values of this segment are affected. Run 'stave repair --from=BACKUPS'.");
        }
        int uncompressed = length > PREFIX_LENGTH ? uncompressedLength(bytes, at) : -1;
        if (uncompressed < 0 || uncompressed > RecordFormat.MAX_VALUE) {
            throw new CorruptionException(
                    file,
                    offset,
                    "a value of at most " + RecordFormat.MAX_VALUE + " bytes",
                    "one that claims " + Integer.toUnsignedString(uncompressed));
        }
        byte[] value = new byte[uncompressed];
        try {
            dictionary.decompress(bytes, at + PREFIX_LENGTH, length - PREFIX_LENGTH, value);
        } catch (DataFormatException e) {
            throw new CorruptionException(
                    file,
                    offset,
                    "a compressed value of " + uncompressed + " bytes",
                    "an invalid frame: " + e.getMessage());
        }
        return value;
    }
}
