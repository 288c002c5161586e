package io.stave.engine.merge;

import io.stave.engine.disk.DiskSpace;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.SegmentWriter;
import java.io.Closeable;
import java.io.IOException;

/** Writes one output segment of a merge, and collects the entries of its hint. Not thread-safe. */
final class MergeOutput implements Closeable {

    private final SegmentWriter segment;
    private final HintBuffer hint;
    private long hintBytes;
    private long records;
    private boolean distinctKeys = true;

    /**
     * A finished output.
     *
     * @param listed how the MANIFEST is to list it
     * @param hintBytes the bytes that its records take in a hint, or a little more
     * @param records how many it has
     * @param distinctKeys whether each record certainly has a key of its own: a key has one live record in all inputs,
     *     but may have tombstones beside it
     * @param hint the entries of its hint; the caller closes it
     */
    record Made(ListedSegment listed, long hintBytes, long records, boolean distinctKeys, HintBuffer hint) {}

    private MergeOutput(SegmentWriter segment, HintBuffer hint) {
        this.segment = segment;
        this.hint = hint;
    }

    /**
     * Creates the file.
     *
     * @param expected how long it is likely to get
     * @param hint collects the entries of the hint
     */
    static MergeOutput create(
            StoreDirectory directory, StoreId storeId, long id, long expected, DiskSpace space, HintBuffer hint)
            throws IOException {
        SegmentWriter.Output output = (file, copies, position) -> {
            int bytes = copies.remaining();
            space.makeRoomForCopies(bytes);
            file.write(copies, position);
            space.round().copied(bytes);
        };
        return new MergeOutput(SegmentWriter.create(directory, storeId, id, expected, output), hint);
    }

    /** The bytes so far. */
    long length() {
        return segment.length();
    }

    /** Appends a copy of a verified record. */
    void append(RecordCursor record) throws IOException {
        segment.append(record);
        addToHint(record, record.kind(), record.flags(), record.length());
    }

    /**
     * Appends a tombstone with the key and sequence of a verified record in place of that record. It is never longer.
     */
    void appendTombstone(RecordCursor record) throws IOException {
        distinctKeys = false;
        segment.appendTombstone(record.buffer(), record.keyPosition(), record.keyLength(), record.sequence());
        addToHint(record, RecordFormat.TOMBSTONE, 0, RecordFormat.length(record.keyLength(), 0, false));
    }

    /** Collects the hint entry of the record that was appended last, which took {@code length} bytes. */
    private void addToHint(RecordCursor record, int kind, int flags, int length) {
        hint.add(
                kind,
                flags,
                record.sequence(),
                segment.length() - length,
                length,
                record.expiry(),
                record.buffer(),
                record.keyPosition(),
                record.keyLength());
        records++;
        hintBytes += HintWriter.bytesFor(record.keyLength(), record.hasExpiry());
    }

    /** Writes what is left and forces the file. */
    Made finish() throws IOException {
        return new Made(segment.finish(), hintBytes, records, distinctKeys, hint);
    }

    @Override
    public void close() throws IOException {
        segment.close();
    }
}
