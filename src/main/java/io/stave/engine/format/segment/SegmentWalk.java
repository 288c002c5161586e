package io.stave.engine.format.segment;

import io.stave.CorruptionException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Reads part of a segment record by record, as its caller asks for them, through a window and without a mapping.
 *
 * <p>{@link SegmentScanner} searches for the end of the log. Here the end is known: everything below it was appended in
 * complete batches, so whatever does not verify is damage.
 *
 * <p>Reusable for other segments, to save the allocation of the window; not thread-safe.
 */
public final class SegmentWalk {

    private final RecordWindow window = new RecordWindow();
    private RecordCursor cursor = new RecordCursor();
    private String name = "";
    private long at;
    private long end;

    /** Creates a walk; the window is allocated by the first read. */
    public SegmentWalk() {}

    /**
     * Turns to a segment.
     *
     * @param file the segment; its header is not read
     * @param storeId the store, which is part of the checksums
     * @param segmentId the segment, likewise
     * @param from where to begin: the offset of a record, sync marker or link
     * @param newEnd where to end: the offset behind the last one
     */
    public void open(ReadableFile file, StoreId storeId, long segmentId, long from, long newEnd) {
        name = file.name();
        at = from;
        end = newEnd;
        window.open(file, RecordFormat.maskSeed(storeId, segmentId), newEnd);
    }

    /** Forgets the file, which stays open, and lets the memory be garbage collected. Optional. */
    public void close() {
        window.close();
        cursor = new RecordCursor(); // the old one refers to the window
    }

    /** The offset of the next record; after damage, that of the damage. */
    public long offset() {
        return at;
    }

    /**
     * Returns the next record, or null at the end. It, and the buffer it gives, are valid until the next call.
     *
     * @throws CorruptionException if what lies there does not verify; so does the next call
     * @throws IOException if the file cannot be read
     */
    public @Nullable RecordCursor next() throws IOException {
        while (at < end) {
            int length = window.load(at);
            if (length <= 0) {
                throw damaged(length);
            }
            long found = at;
            int position = window.position(found);
            at = found + length;
            if (!RecordFormat.isMark(window.buffer(), position)) {
                cursor.set(window.buffer(), position, found, length);
                return cursor;
            }
        }
        return null;
    }

    private CorruptionException damaged(int outcome) {
        boolean checksum = outcome == RecordWindow.DAMAGE && window.storedChecksum() != window.computedChecksum();
        return new CorruptionException(
                name,
                at,
                checksum ? String.format("a record with checksum %08x", window.storedChecksum()) : "a record",
                checksum
                        ? String.format("bytes whose checksum is %08x", window.computedChecksum())
                        : outcome == RecordWindow.NOTHING
                                ? "zeros, or fewer bytes than a record has"
                                : window.reason());
    }
}
