package io.stave.engine.format.segment;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * A window over a segment in which one record or sync marker after the other is loaded and verified, without a mapping.
 *
 * <p>A length is used only if its checksum is right (I4). Until then it merely selects the bytes to check. It is
 * compared first with what a record may have and with the rest of the file, so that a wrong one costs no memory. If a
 * record does not verify, nothing tells where the next one begins.
 *
 * <p>Reusable for other segments, to save the allocation; not thread-safe.
 */
final class RecordWindow {

    /** Returned by {@link #load} if there is no record: zeros, or fewer bytes than a record has. */
    static final int NOTHING = 0;

    /** Returned by {@link #load} for damage, which {@link #reason()} describes. */
    static final int DAMAGE = -1;

    private final FileWindow window = new FileWindow();
    private final CRC32C crc = new CRC32C();
    private long maskSeed;
    private long limit;

    // Describe the last damage.
    private int storedChecksum;
    private int computedChecksum;
    private String reason = "";

    /**
     * Turns to the first {@code newLimit} bytes of a segment; {@code newMaskSeed} is its {@link RecordFormat#maskSeed}.
     */
    void open(ReadableFile file, long newMaskSeed, long newLimit) {
        maskSeed = newMaskSeed;
        limit = newLimit;
        storedChecksum = 0;
        computedChecksum = 0;
        reason = "";
        window.open(file, newLimit);
    }

    /** Forgets the file, which stays open, and lets the memory be garbage collected. */
    void close() {
        window.close();
    }

    /**
     * Loads the record or sync marker at {@code at}; returns its length if it lies below the limit and verifies, else
     * {@link #NOTHING} or {@link #DAMAGE}.
     */
    int load(long at) throws IOException {
        if (!window.load(at, (int) Math.min(RecordFormat.HEADER_LENGTH, limit - at))) {
            return damage("the end of the file, which became shorter while it was read");
        }
        if (limit - at < RecordFormat.HEADER_LENGTH || zeroHeader(at)) {
            return NOTHING;
        }
        ByteBuffer buffer = window.buffer();
        int position = window.position(at);
        int kind = RecordFormat.kind(buffer, position);
        int flags = RecordFormat.flags(buffer, position);
        int keyLength = RecordFormat.keyLength(buffer, position);
        int valueLength = RecordFormat.valueLength(buffer, position);
        if (!RecordFormat.legal(kind, flags, RecordFormat.sequence(buffer, position), keyLength, valueLength)) {
            return damage("a header that claims " + RecordFormat.describe(kind, flags, keyLength, valueLength));
        }
        int length = RecordFormat.length(keyLength, valueLength, (flags & RecordFormat.EXPIRY) != 0);
        if (!window.load(at, length)) {
            return damage("a header that claims " + length + " bytes where " + (limit - at) + " are left");
        }
        int computed = RecordFormat.checksum(crc, window.buffer(), window.position(at), length)
                ^ ChecksumMask.at(maskSeed, at);
        int stored = RecordFormat.storedChecksum(window.buffer(), window.position(at));
        if (computed != stored) {
            storedChecksum = stored;
            computedChecksum = computed;
            return damage("a record of " + length + " bytes that does not verify");
        }
        return length;
    }

    /** Keeps all records from {@code at} on in the window, if they fit. */
    void keep(long at) {
        window.keep(at);
    }

    /** Whether everything that was loaded from {@code at} on is still in the window. */
    boolean holdsSince(long at) {
        return window.reachesBackTo(at);
    }

    /** Returns the length of a record that is still in the window. */
    int length(long at) {
        ByteBuffer buffer = window.buffer();
        int position = window.position(at);
        boolean expiry = (RecordFormat.flags(buffer, position) & RecordFormat.EXPIRY) != 0;
        return RecordFormat.length(
                RecordFormat.keyLength(buffer, position), RecordFormat.valueLength(buffer, position), expiry);
    }

    /** Loads bytes that need not be a record; returns false if the limit or the end of the file comes first. */
    boolean loadRaw(long at, int length) throws IOException {
        return window.load(at, length);
    }

    /** The memory of the window, little-endian, for absolute access. Each load may replace it. */
    ByteBuffer buffer() {
        return window.buffer();
    }

    /** Where the byte at {@code offset} of the file lies in {@link #buffer()}. */
    int position(long offset) {
        return window.position(offset);
    }

    /** The offset after the last visible byte. */
    long end() {
        return window.end();
    }

    /** The checksum stored in a damaged record, with its mask; 0 if none was compared. */
    int storedChecksum() {
        return storedChecksum;
    }

    /** The right checksum of that record; equal to the stored one if none was compared. */
    int computedChecksum() {
        return computedChecksum;
    }

    /** What the damage is, in words. */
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
