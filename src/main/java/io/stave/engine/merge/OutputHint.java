package io.stave.engine.merge;

import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeSpace.Reservation;
import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.hint.RunWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.storage.Storage;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes the hint of a merge output, with one run for each batch that has records in it. A hint is optional, so only a
 * failed fsync fails the merge.
 *
 * <p>A written run cannot be changed. If a later one may repeat a key, which a hint must list only once, or overfills
 * the Bloom filter, the hint is built by scanning the finished output instead.
 */
final class OutputHint implements Closeable {

    private final Storage store;
    private final MergeProgress progress;
    private final long id;
    private final boolean origin;

    /** The entries of the current batch that belong to this output, and their estimated length in the file. */
    private final BitSet run = new BitSet();

    private long runBytes;

    /** The space for the runs so far, which are buffered or rewritten until the file is complete. */
    private final List<Reservation> reserved = new ArrayList<>();

    private @Nullable RunWriter writer;
    private long entries;
    private long expectedEntries;
    private boolean needsScan;
    private boolean failed;

    /** {@code origin} is whether the output may get dead puts, as the samples of its dictionary. */
    OutputHint(Storage store, MergeProgress progress, long id, boolean origin) {
        this.store = store;
        this.progress = progress;
        this.id = id;
        this.origin = origin;
    }

    /** Adds an entry of the batch, which must describe the copy. */
    void add(HintBatch batch, int index) {
        HintCursor entry = batch.entry(index);
        run.set(index);
        runBytes += HintWriter.bytesFor(entry.keyLength(), entry.hasExpiry());
        entries++;
        // If a live put had followed a tombstone of its key, the keydir would have made that tombstone obsolete.
        if (writer != null && (entry.tombstone() || origin)) {
            needsScan |= writer.filter().mayContain(batch.high(index));
        }
    }

    /**
     * Writes the entries that were added from this batch.
     *
     * @param growth the expected final length of the output, as a multiple of its current one
     * @param bytesToCopy what the round has yet to copy, for which the hint must leave room
     */
    void writeRun(HintBatch batch, double growth, long bytesToCopy) throws IOException {
        attempt(() -> {
            reserved.add(store.space.reserveOutputHint(id, runBytes, bytesToCopy));
            if (writer == null) {
                expectedEntries = (long) (entries * growth);
                writer = store.hints.newRunWriter(store.manifestEditor.storeId(), id, expectedEntries);
            }
            needsScan |= entries > expectedEntries + expectedEntries / 2;
            for (int i = run.nextSetBit(0); i >= 0 && !needsScan; i = run.nextSetBit(i + 1)) {
                writer.add(batch.entry(i));
                writer.filter().add(batch.high(i));
                progress.advance(MergeProgress.HINT);
            }
            writer.endRun();
            progress.moved(runBytes);
        });
        run.clear();
        runBytes = 0;
    }

    /** Completes the file, after the last run. */
    void finish(ListedSegment output) throws IOException {
        attempt(() -> {
            if (writer != null && !needsScan) {
                writer.finish(output.length(), output.digest());
            } else {
                close();
                scan(output);
            }
            reserved.forEach(Reservation::written);
            store.errorHandler.recoverable().succeeded(Work.HINTS);
        });
    }

    private void scan(ListedSegment output) throws IOException {
        int length = (int) (output.length() / entries);
        progress.plan(2 * entries * MergeProgress.copying(length)); // it takes two passes
        store.hints.build(output, entries, () -> {
            progress.advance(MergeProgress.copying(length));
            return false;
        });
    }

    private void attempt(DiskSpace.Writer step) throws IOException {
        try {
            if (!failed) {
                step.write();
            }
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            failed = true;
            reserved.forEach(Reservation::close);
            store.errorHandler.recoverable().failed(Work.HINTS, e);
            store.hints.noteRefusal();
            try {
                close();
            } catch (IOException leftover) {
                e.addSuppressed(leftover); // the next open deletes it
            }
        }
    }

    /** Deletes the file unless it is complete. */
    @Override
    public void close() throws IOException {
        RunWriter open = writer;
        writer = null;
        if (open != null) {
            open.close();
        }
    }
}
