package io.stave.engine.merge;

import io.stave.engine.disk.MergeSpace.Reservation;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.io.SyncInterval;
import io.stave.engine.io.WritableFile;
import io.stave.engine.segments.SegmentTally;
import io.stave.engine.segments.SegmentWriter;
import io.stave.engine.storage.Storage;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Writes one output segment of a merge and its hint. Each record comes with its entry in the batch, which is changed to
 * describe the copy. Not thread-safe.
 */
final class MergeOutput implements Closeable {

    /** Shortens the delays of durable writes, at the cost of more fsyncs. */
    private static final int BYTES_PER_YIELDING_SYNC = 1 << 20;

    private final MergeContext context;
    private final MergeProgress progress;
    private final HintBatch batch;
    private final int handle;
    private final long maxLength;
    private final OutputHint hint;
    private final SegmentTally tally = new SegmentTally();
    private final SegmentWriter segment;

    /**
     * A finished output.
     *
     * @param listed its MANIFEST entry
     * @param tally its tombstones and expiries
     */
    record Finished(ListedSegment listed, SegmentTally tally) {}

    /** Creates the file. */
    MergeOutput(
            MergeContext context,
            MergeProgress progress,
            HintBatch batch,
            long id,
            long maxLength,
            @Nullable Dictionary dictionary)
            throws IOException {
        Storage store = context.store();
        this.context = context;
        this.progress = progress;
        this.batch = batch;
        this.handle = (int) id;
        this.maxLength = maxLength;
        context.interval().restart();
        this.hint = new OutputHint(store, progress, id, dictionary != null && dictionary.hasOrigin(id));
        this.segment = SegmentWriter.create(
                store.directory,
                store.manifestEditor.storeId(),
                id,
                store.manifestEditor.newOutputNonce(),
                maxLength,
                dictionary,
                this::write);
    }

    private void write(WritableFile file, ByteBuffer copies, long position) throws IOException {
        int bytes = copies.remaining();
        try (Reservation reserved = context.store().space.reserveOutput(bytes)) {
            context.budget().spend(bytes);
            file.write(copies, position);
            reserved.written();
        }
        SyncInterval interval = context.interval();
        interval.written(file, bytes);
        if (interval.unsynced() >= BYTES_PER_YIELDING_SYNC
                && context.yieldsDisk().getAsBoolean()) {
            interval.force(file);
        }
    }

    boolean hasRoom(int length) {
        return segment.length() + length <= maxLength;
    }

    /** Appends a copy of a verified put, with its value replaced unless {@code recoded} is null. */
    void append(int index, RecordCursor put, int checksum, Recoder.@Nullable Value recoded) throws IOException {
        long offset = segment.length();
        if (recoded == null) {
            segment.append(put, checksum);
        } else {
            segment.append(put, recoded.bytes(), recoded.compressed());
        }
        if (put.hasExpiry()) {
            tally.expires(put.expiry());
        }
        appended(index, offset);
    }

    /** Appends a tombstone, for which its entry suffices. */
    void appendTombstone(int index) throws IOException {
        long offset = segment.length();
        KeyEntry entry = batch.entry(index);
        segment.appendTombstone(entry.buffer(), entry.keyPosition(), entry.keyLength(), entry.sequence());
        tally.tombstoneBytes.addAndGet(segment.length() - offset);
        appended(index, offset);
    }

    private void appended(int index, long offset) {
        int length = (int) (segment.length() - offset);
        batch.relocate(index, handle, (int) offset, length);
        hint.add(batch, index);
        progress.moved(length);
    }

    /** Ends a batch, with at most {@code bytesToCopy} of the round still to come. */
    void endBatch(long bytesToCopy) throws IOException {
        long expected = Math.min(maxLength, segment.length() + bytesToCopy);
        hint.writeRun(batch, Math.max(1, (double) expected / segment.length()), bytesToCopy);
    }

    /** Flushes and fsyncs the file, and then its hint. */
    Finished finish(long bytesToCopy) throws IOException {
        ListedSegment listed = segment.finish();
        hint.writeRun(batch, 1, bytesToCopy);
        hint.finish(listed);
        return new Finished(listed, tally);
    }

    @Override
    public void close() throws IOException {
        try (hint) {
            segment.close();
        }
    }
}
