package io.stave.engine.format.segment;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A sliding read buffer that loads and verifies the records of a segment without mapping it.
 *
 * <p>A length is trusted only after its checksum passes (I4). Before that it only selects the bytes to check, and is
 * first bounded by the maximum record length and the rest of the file, so a corrupt length cannot cause a huge
 * allocation. After a corrupt record, the start of the next one is unknown.
 *
 * <p>Reusable across segments to avoid reallocation. Not thread-safe.
 */
final class RecordWindow {

    /** Returned by {@link #load} for zero fill, or when less than a record header remains. */
    static final int NOTHING = 0;

    /** Returned by {@link #load} for a corrupt record; see {@link #reason()}. */
    static final int DAMAGE = -1;

    private final FileWindow window = new FileWindow();
    private final CRC32C crc = new CRC32C();
    private long maskSeed;
    private long limit;
    private @Nullable ReadableFile source;

    // The segment's dictionary, read when the first compressed record is visited.
    private boolean dictionaryRead;
    private @Nullable Dictionary dictionary;
    private @Nullable SegmentSource dictionaryCache;

    // Details of the last corrupt record.
    private int storedChecksum;
    private int computedChecksum;
    private String reason = "";

    /**
     * Switches to the first {@code newLimit} bytes of a segment whose {@link RecordFormat#maskSeed} is
     * {@code newMaskSeed}.
     */
    void open(ReadableFile file, long newMaskSeed, long newLimit) {
        maskSeed = newMaskSeed;
        limit = newLimit;
        source = file;
        forgetDamage();
        forgetDictionary();
        window.open(file, newLimit);
    }

    /** Takes the dictionary from the segment that was just opened, instead of reading it again. */
    void useDictionaryOf(SegmentSource segment) {
        dictionaryCache = segment;
    }

    /** Clears the details of the last corrupt record, which would otherwise be reported for the next one. */
    void forgetDamage() {
        storedChecksum = 0;
        computedChecksum = 0;
        reason = "";
    }

    private void forgetDictionary() {
        dictionaryRead = false;
        dictionary = null;
        dictionaryCache = null;
    }

    /** Points a cursor to a verified record that is still in the window. */
    void bind(RecordCursor cursor, long at, int length) throws IOException {
        cursor.set(window.buffer(), window.position(at), at, length);
        if (cursor.compressed()) {
            ReadableFile file = Objects.requireNonNull(source, "open a file first");
            if (!dictionaryRead) {
                dictionary = dictionaryCache == null
                        ? CompressedRecords.readDictionary(file, maskSeed)
                        : dictionaryCache.dictionary(file);
                dictionaryRead = true;
            }
            cursor.setDictionary(dictionary, file.name());
        }
    }

    /** Drops the buffer and the reference to the file, without closing the file. */
    void close() {
        source = null;
        forgetDictionary();
        window.close();
    }

    /**
     * Loads and verifies the record or sync marker at {@code at}, which must end within the limit. Returns its length,
     * {@link #NOTHING} or {@link #DAMAGE}.
     */
    int load(long at) throws IOException {
        if (!window.load(at, (int) Math.min(RecordFormat.HEADER_LENGTH, limit - at))) {
            return damage("the end of the file, which was truncated during the read");
        }
        if (limit - at < RecordFormat.HEADER_LENGTH || zeroHeader(at)) {
            return NOTHING;
        }
        ByteBuffer buffer = window.buffer();
        int position = window.position(at);
        if (!RecordFormat.hasValidHeader(buffer, position)) {
            return damage("a header that claims " + RecordFormat.describe(buffer, position));
        }
        int length = (int) RecordFormat.claimedLength(buffer, position);
        if (!window.load(at, length)) {
            return damage("a header that claims " + length + " bytes with only " + (limit - at) + " left");
        }
        int computed = RecordFormat.checksum(crc, window.buffer(), window.position(at), length)
                ^ ChecksumMask.at(maskSeed, at);
        int stored = RecordFormat.storedChecksum(window.buffer(), window.position(at));
        if (computed != stored) {
            storedChecksum = stored;
            computedChecksum = computed;
            return damage("a record of " + length + " bytes with a bad checksum");
        }
        return length;
    }

    /** Retains all records from {@code at} onward in the window, if they fit. */
    void keep(long at) {
        window.keep(at);
    }

    /** Whether everything loaded from {@code at} onward is still in the window. */
    boolean holdsSince(long at) {
        return window.reachesBackTo(at);
    }

    /** Returns the length of a record that is still in the window. */
    int length(long at) {
        return (int) RecordFormat.claimedLength(window.buffer(), window.position(at));
    }

    /** Returns the checksum, without its mask, of a verified record that is still in the window. */
    int unmaskedChecksum(long at) {
        return RecordFormat.storedChecksum(window.buffer(), window.position(at)) ^ ChecksumMask.at(maskSeed, at);
    }

    /** Loads raw bytes. Returns false if they extend past the limit or the end of the file. */
    boolean loadRaw(long at, int length) throws IOException {
        return window.load(at, length);
    }

    /** The window's little-endian buffer, for absolute access. Any load may replace it. */
    ByteBuffer buffer() {
        return window.buffer();
    }

    /** Translates a file offset to a position in {@link #buffer()}. */
    int position(long offset) {
        return window.position(offset);
    }

    /** The file offset just past the last loaded byte. */
    long end() {
        return window.end();
    }

    /** The masked checksum stored in the corrupt record, or 0 if no checksum was compared. */
    int storedChecksum() {
        return storedChecksum;
    }

    /** The checksum computed for the corrupt record. Equals the stored one if no checksum was compared. */
    int computedChecksum() {
        return computedChecksum;
    }

    /** A description of the corruption. */
    String reason() {
        return reason;
    }

    private int damage(String found) {
        reason = found;
        return DAMAGE;
    }

    private boolean zeroHeader(long at) {
        ByteBuffer buffer = window.buffer();
        int position = window.position(at);
        return buffer.getLong(position) == 0 && buffer.getLong(position + 8) == 0 && buffer.getInt(position + 16) == 0;
    }
}
