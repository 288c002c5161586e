package io.stave.engine.format.segment;

import io.stave.CorruptionException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A pull-style iterator over a range of a segment, using buffered reads instead of a mapping.
 *
 * <p>Unlike {@link SegmentScanner}, it knows where the log ends. The range holds only complete batches, so any invalid
 * record in it is corruption.
 *
 * <p>Reusable across segments to avoid reallocating the window. Not thread-safe.
 */
public final class SegmentWalk {

    private final RecordWindow window = new RecordWindow();
    private RecordCursor cursor = new RecordCursor();
    private String name = "";
    private long at;
    private long end;
    private long segmentId;
    private long lastDropSequence;
    private @Nullable Consumer<Drop> drops;

    public SegmentWalk() {}

    /**
     * Switches to a range of a segment.
     *
     * @param file the segment file, whose header is not read
     * @param storeId seeds the checksums
     * @param segmentId seeds the checksums
     * @param from the offset of a record, sync marker or link
     * @param newEnd the offset just past the last record
     */
    public void open(ReadableFile file, StoreId storeId, long segmentId, long from, long newEnd) {
        name = file.name();
        this.segmentId = segmentId;
        at = from;
        end = newEnd;
        window.open(file, RecordFormat.maskSeed(storeId, segmentId), newEnd);
    }

    /** Switches to a range of an open segment, whose dictionary is then read only once for all walks. */
    public void open(ReadableFile file, SegmentSource segment, long from, long newEnd) {
        open(file, segment.storeId(), segment.id(), from, newEnd);
        window.useDictionaryOf(segment);
    }

    /** Drops the buffer and the reference to the file, without closing the file. Optional. */
    public void close() {
        window.close();
        lastDropSequence = 0;
        cursor = new RecordCursor(); // the old cursor references the window's buffer
    }

    /** Reports the drops that begin in the ranges from now on. {@link #next} passes over their records. */
    public void reportDrops(Consumer<Drop> listener) {
        drops = listener;
    }

    /** The sequence of the last record of a drop that was passed since {@link #close}, or 0. */
    public long lastDropSequence() {
        return lastDropSequence;
    }

    /** The offset of the next record, or of the corruption after a failure. */
    public long offset() {
        return at;
    }

    /** Continues at the record at {@code offset}. What lies between is neither verified nor, if it is long, read. */
    public void seek(long offset) {
        at = offset;
    }

    /** The unmasked checksum of the record that {@link #next} has just returned. */
    public int checksum() {
        return window.unmaskedChecksum(cursor.offset());
    }

    /**
     * Returns the next record, or null at the end. The cursor and its buffer are valid until the next call.
     *
     * @throws CorruptionException if the record is corrupt; the iterator does not advance past it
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
            RecordKind kind = RecordFormat.kind(window.buffer(), position);
            if (kind.scope() == RecordKind.Scope.RANGE) {
                lastDropSequence = RecordFormat.sequence(window.buffer(), position);
                if (drops != null && kind == RecordKind.DROP) {
                    drops.accept(Drop.decode(window.buffer(), position, segmentId, found));
                }
            } else if (kind.scope() == RecordKind.Scope.KEY) {
                window.bind(cursor, found, length);
                at = found + length;
                return cursor;
            }
            at = found + length;
        }
        return null;
    }

    /** Decides where a walk continues after a corrupt record. */
    @FunctionalInterface
    public interface DamageHandler {
        /** Returns the offset of a later record, or the end of the range. */
        long resumeAt(CorruptionException damage) throws IOException;
    }

    /** Like {@link #next()}, but reports each corrupt record to {@code handler}, and continues where that says. */
    public @Nullable RecordCursor nextIntact(DamageHandler handler) throws IOException {
        while (true) {
            try {
                return next();
            } catch (CorruptionException e) {
                at = handler.resumeAt(e);
                window.forgetDamage();
            }
        }
    }

    private CorruptionException damaged(int outcome) {
        boolean checksum = outcome == RecordWindow.DAMAGE && window.storedChecksum() != window.computedChecksum();
        return new CorruptionException(
                name,
                at,
                checksum ? String.format("a record with checksum %08x", window.storedChecksum()) : "a record",
                checksum
                        ? String.format("bytes whose checksum is %08x", window.computedChecksum())
                        : outcome == RecordWindow.NOTHING ? "zeros, or too few bytes for a record" : window.reason());
    }
}
