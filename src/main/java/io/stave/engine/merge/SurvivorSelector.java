package io.stave.engine.merge;

import io.stave.engine.disk.MergeSpace;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.FileWindow;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the records of one input that may have to survive a merge, and adds their entries to a batch: live puts, and as
 * tombstones, the records that may shadow older ones (I6). What the hint omits is superseded within the input.
 *
 * <p>Each run of a hint covers one range of its segment, and a batch ends only between runs. So the batches follow each
 * other in file order. The segment is scanned instead if its hint is missing, unsorted or damaged, or has a run that
 * this heap cannot hold.
 */
final class SurvivorSelector {

    /** The longest run that is taken as a whole. That of a full batch is a little longer than its entries. */
    private static final int MAX_RUN_BYTES = MergeJob.MAX_BATCH_BYTES / 16 * 17;

    /** The assumed record length of a segment without a hint. */
    private static final int TYPICAL_LENGTH = 256;

    /** Ends the batch if it should not grow by this many bytes of entries. */
    interface Room {
        void make(long entryBytes) throws IOException;
    }

    private final MergeContext context;
    private final MergeProgress progress;
    private final HintBatch batch;
    private final Room room;
    private final Segment input;
    private final int number;
    private final ValueSampler.@Nullable Sources samples;
    private final KeyLookups lookups;

    /** The records seen so far, by offset, so that a scan can take over from the hint at any point. */
    private final BitSet seen = new BitSet();

    private long records;
    private long tombstones;
    private long seenBytes;
    private long liveBytes;
    private long work;

    /**
     * Creates a selector for one use.
     *
     * @param number identifies the input in the batch
     * @param samples records to copy even if they are dead; see {@link SegmentDictionaries}
     */
    SurvivorSelector(
            MergeContext context,
            MergeProgress progress,
            HintBatch batch,
            Room room,
            Segment input,
            int number,
            ValueSampler.@Nullable Sources samples) {
        this.context = context;
        this.progress = progress;
        this.batch = batch;
        this.room = room;
        this.input = input;
        this.number = number;
        this.samples = samples;
        this.lookups = new KeyLookups(context.store(), this::select);
    }

    /** Estimates the {@link #work} of an input. */
    static long estimateWork(Segment input) {
        long entries;
        try (HintReader hint = input.hint().openReady()) {
            entries = hint.entries();
        } catch (BadHintException e) {
            entries = input.length() / TYPICAL_LENGTH;
        }
        long bytes = MergeSpace.maxBytesToCopy(input);
        long survivors = (long) ((double) entries * bytes / input.length());
        return MergeProgress.LOOKUP * entries + MergeProgress.surviving(survivors, bytes);
    }

    /** Selects from the whole input. */
    void run(FileWindow window) throws IOException {
        // Live bytes only ever decrease, so the hint must have accounted for all that remain (I7).
        if (readHint(window) && liveBytes >= input.liveBytes()) {
            records += omittedRecords();
        } else {
            scan();
        }
    }

    /** The number of records in the input. */
    long records() {
        return records;
    }

    /** How many of them are known to be tombstones. */
    long tombstones() {
        return tombstones;
    }

    /** The work of merging this input, in the units of {@link MergeProgress}. */
    long work() {
        return work;
    }

    private boolean readHint(FileWindow window) throws IOException {
        try (HintReader hint = input.hint().openReady()) {
            List<HintReader.Run> runs = hint.runs();
            if (runs.stream().anyMatch(run -> run.length() > MAX_RUN_BYTES)) {
                return false;
            }
            for (HintReader.Run run : runs) {
                room.make(run.length());
                hint.readOnce(window, run, this::offer);
                lookups.flush();
                progress.moved(run.length());
            }
            return records == hint.entries();
        } catch (BadHintException e) {
            context.logger().debug(input.name() + " is merged without its hint", e);
            return false;
        }
    }

    private void scan() throws IOException {
        try (InputReader reader = new InputReader(context, progress)) {
            RecordCursor record = reader.next(input, SegmentHeader.LENGTH);
            for (; record != null; record = reader.next(input, record.offset() + record.length())) {
                room.make(HintWriter.bytesFor(record.keyLength(), record.hasExpiry()));
                offer(record);
            }
        }
        lookups.flush();
    }

    /** The sequences of a log segment are consecutive, and the hint of a merge output omits next to nothing. */
    private long omittedRecords() {
        long bytes = input.length() - SegmentHeader.LENGTH - input.compression().dictionaryBytes() - seenBytes;
        long sequences = input.maxSequence() - input.minSequence() + 1 - records;
        return Math.max(0, Math.min(sequences, bytes / RecordFormat.length(1, 0, false)));
    }

    private void offer(KeyEntry entry) {
        progress.advance(MergeProgress.LOOKUP);
        int index = (int) (entry.offset() / RecordFormat.HEADER_LENGTH);
        if (!seen.get(index)) {
            seen.set(index);
            records++;
            tombstones += entry.tombstone() ? 1 : 0;
            seenBytes += entry.length();
            work += MergeProgress.LOOKUP;
            lookups.add(entry, number);
        }
    }

    private void select(HintBatch entries, int index, KeySlice key, @Nullable Location current) {
        HintCursor entry = entries.entry(index);
        long high = entries.high(index);
        int low = entries.low(index);
        boolean live = false;
        boolean absent = current == null;
        if (current != null && current.segment == input.handle() && current.offset == entry.offset()) {
            // A blob is left to the sweeper, since this round may fail after its file is deleted.
            absent = entry.hasExpiry() && entry.expiry() <= context.now() && (current.flags & Location.BLOB) == 0;
            live = !absent;
            if (absent) { // as in a sweep, so that nothing points into the input once it is deleted
                context.keydirUpdater().expire(high, low, key, current, entry.sequence());
            }
        }
        liveBytes += live ? entry.length() : 0;
        // A sample that was deleted during this round becomes garbage in the origin, which makes the dictionary stale.
        if (live || (samples != null && samples.contains(input, entry))) {
            batch.add(entry, high, low, number);
            work += MergeProgress.surviving(1, entry.length());
        } else if (absent && mayShadow(entry)) {
            batch.add(entry, high, low, number);
            batch.toTombstone(batch.count() - 1);
            work += MergeProgress.surviving(1, 0);
        }
    }

    /**
     * Whether a record may shadow older ones, given that the keydir lacks its key (I6). A put with an expiry may have
     * been swept, whatever the clock shows now. If the keydir has the key, that record is newer and shadows them
     * itself.
     */
    private static boolean mayShadow(KeyEntry entry) {
        return entry.tombstone() || entry.hasExpiry();
    }
}
