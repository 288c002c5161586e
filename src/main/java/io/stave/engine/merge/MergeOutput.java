package io.stave.engine.merge;

import io.stave.engine.disk.DiskSpace;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.io.WritableFile;
import io.stave.engine.log.WriteContext;
import io.stave.engine.segments.SegmentWriter;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Writes one output segment of a merge and collects its hint entries. Not thread-safe. */
final class MergeOutput implements Closeable {

    /**
     * The log's fsyncs queue behind an output's, so a whole segment at once would stall durable writes for 100 ms or
     * more.
     */
    static final int BYTES_PER_SYNC = 16 << 20;

    /** Shortens the delays of durable writes, at the cost of more fsyncs. */
    private static final int BYTES_PER_YIELDING_SYNC = 1 << 20;

    private final DiskSpace space;
    private final OutputBudget budget;
    private final BooleanSupplier yieldsDisk;
    private final SegmentWriter segment;
    private final HintBuffer hint;
    private long unsynced;
    private long hintBytes;
    private long records;
    private boolean distinctKeys = true;

    /**
     * A finished output.
     *
     * @param listed its MANIFEST entry
     * @param hintBytes an upper bound on the size of its hint entries
     * @param records its record count
     * @param distinctKeys whether all keys are known to be distinct. A key has only one live record among the inputs,
     *     but may also have tombstones
     * @param hint its hint entries, which the caller must close
     */
    record Finished(ListedSegment listed, long hintBytes, long records, boolean distinctKeys, HintBuffer hint) {}

    /**
     * Creates the file.
     *
     * @param expected its expected length
     * @param hint receives the hint entries
     */
    MergeOutput(MergeContext context, long id, long expected, @Nullable Dictionary dictionary, HintBuffer hint)
            throws IOException {
        WriteContext store = context.store();
        this.space = store.space();
        this.budget = context.budget();
        this.yieldsDisk = context.yieldsDisk();
        this.hint = hint;
        this.segment = SegmentWriter.create(
                store.directory(), store.manifestEditor().storeId(), id, expected, dictionary, this::write);
    }

    private void write(WritableFile file, ByteBuffer copies, long position) throws IOException {
        int bytes = copies.remaining();
        budget.reserve(bytes);
        file.write(copies, position);
        space.round().copied(bytes);
        unsynced += bytes;
        if (unsynced >= (yieldsDisk.getAsBoolean() ? BYTES_PER_YIELDING_SYNC : BYTES_PER_SYNC)) {
            unsynced = 0;
            file.force();
        }
    }

    long length() {
        return segment.length();
    }

    /** Appends a copy of a verified record, with its value replaced unless {@code recoded} is null. */
    void append(RecordCursor record, Recoder.@Nullable Value recoded) throws IOException {

        if (recoded == null) {
            segment.append(record);
        } else {
            segment.append(record, recoded.bytes(), recoded.compressed());
        }
        addToHint(segment.last());
    }

    /** Replaces a verified record with a tombstone of the same key and sequence, which is never longer. */
    void appendTombstone(RecordCursor record) throws IOException {
        distinctKeys = false;
        segment.appendTombstone(record.buffer(), record.keyPosition(), record.keyLength(), record.sequence());
        addToHint(segment.last());
    }

    private void addToHint(KeyEntry record) {
        hint.add(record);
        records++;
        hintBytes += HintWriter.bytesFor(record.keyLength(), record.hasExpiry());
    }

    /** Flushes and fsyncs the file. */
    Finished finish() throws IOException {
        return new Finished(segment.finish(), hintBytes, records, distinctKeys, hint);
    }

    @Override
    public void close() throws IOException {
        segment.close();
    }
}
