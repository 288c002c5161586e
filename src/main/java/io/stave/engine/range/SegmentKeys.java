package io.stave.engine.range;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.range.RecordRun.Records;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentHint;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The sorted keys of one segment. A sealed segment's hint provides them.
 *
 * <p>Without a usable hint they are sorted in memory, at four bytes per record for its offset. When the segment grows,
 * only the new records are read and sorted.
 */
final class SegmentKeys {

    /** A run with fewer records is merged into its predecessor, unless that is much longer. */
    private static final int MAX_MERGED_RUN = 1 << 17;

    private final Segment segment;
    private final ReadableFile file;

    /** The segment's hint if these keys could not be read from it. Other readers make their own attempt. */
    private volatile @Nullable SegmentHint failedHint;

    private volatile boolean usesHint;

    // Guarded by this.
    private final List<Records> runs = new ArrayList<>();
    private long end = SegmentHeader.LENGTH;
    private @Nullable CorruptionException damage;

    SegmentKeys(Segment segment, ReadableFile file) {
        this.segment = segment;
        this.file = file;
    }

    /**
     * Adds runs that together contain all keys in the given part of the segment.
     *
     * @param keepOpen see {@link SegmentHint#sorted}
     * @param walk the scanner to read records with
     * @param evenIfDamaged whether keys after a corrupt record may be omitted
     * @throws CorruptionException if a record fails verification, which hides the keys after it
     */
    synchronized void addTo(
            List<KeyRun> all, SortedKeys.Part part, boolean keepOpen, SegmentWalk walk, boolean evenIfDamaged)
            throws IOException {
        // A read-only store replaces its segment objects when it reloads, so use the part's.
        SegmentHint hint = part.segment().hint();
        SortedHint sorted = part.hintCounts() ? sorted(hint, keepOpen, part.length()) : null;
        usesHint = sorted != null;
        if (sorted != null) {
            runs.clear();
            end = SegmentHeader.LENGTH;
            damage = null;
            for (int run = 0; run < sorted.runs(); run++) {
                all.add(new HintRun(this, part.segment(), sorted.walk(run)));
            }
            return;
        }
        if (hint.isClosed()) {
            throw new SegmentReplacedException(segment.name());
        }
        sortUpTo(part.length(), walk);
        if (damage != null && !evenIfDamaged) {
            throw damage;
        }
        runs.forEach(run -> all.add(new RecordRun(segment.handle(), file, run)));
    }

    private void sortUpTo(long length, SegmentWalk walk) throws IOException {
        if (end < length && damage == null) {
            try {
                read(length, walk);
            } catch (CorruptionException e) {
                damage = e;
            }
        }
    }

    /** Reuses the runs that the store has sorted for the first {@code length} bytes of the same active segment. */
    synchronized void startFrom(SegmentKeys store, long length, SegmentWalk walk) throws IOException {
        if (runs.isEmpty()) {
            for (Records run : store.runsWithin(length, walk)) {
                runs.add(run);
                end = run.end();
            }
        }
    }

    private synchronized List<Records> runsWithin(long length, SegmentWalk walk) throws IOException {
        try {
            sortUpTo(length, walk);
        } catch (SegmentReplacedException e) {
            return List.of(); // the snapshot still has the file
        }
        return runs.stream().takeWhile(run -> run.end() <= length).toList();
    }

    /** Whether the keys come from the hint, so that no runs are kept in memory. */
    boolean usesHint() {
        return usesHint;
    }

    /** Whether the in-memory runs can be dropped because the segment has since been sealed. */
    boolean isOutdated() {
        return !usesHint && failedHint == null && segment.state() == Segment.State.SEALED;
    }

    private @Nullable SortedHint sorted(SegmentHint hint, boolean keepOpen, long length) throws IOException {
        if (hint.equals(failedHint)) {
            return null;
        }
        try {
            SortedHint sorted = hint.sorted(keepOpen);
            if (sorted == null && hint.isReady()) {
                failedHint = hint;
                readUnsorted(hint, length);
            }
            return sorted;
        } catch (BadHintException e) {
            failedHint = hint;
            return null;
        }
    }

    /** Reads the keys from a hint in the old, unsorted format, which is still smaller than the segment. */
    private void readUnsorted(SegmentHint hint, long length) throws IOException {
        if (end > SegmentHeader.LENGTH) {
            return;
        }
        HintSorter sorter = new HintSorter();
        boolean read = hint.tryRead(entry -> {
            if (!sorter.add(entry)) {
                addRun(sorter, length);
                boolean unused = sorter.add(entry);
            }
        });
        if (read) {
            addRun(sorter, length);
            end = length;
        } else {
            runs.clear();
        }
    }

    /**
     * Reads the segment from now on, unless its hint failed only because it is being replaced. Returns the exception
     * that makes the cursor restart after its last key.
     */
    SegmentReplacedException hintFailed(SegmentHint hint, BadHintException failure) {
        if (hint.isReady()) {
            failedHint = hint;
        }
        return new SegmentReplacedException(segment.name(), failure);
    }

    private void read(long length, SegmentWalk walk) throws IOException {
        walk.open(file, segment.storeId(), segment.id(), end, length);
        HintSorter sorter = new HintSorter();
        try {
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                if (!sorter.add(record)) {
                    addRun(sorter, record.offset());
                    end = record.offset();
                    boolean unused = sorter.add(record);
                }
            }
            addRun(sorter, length);
            end = length;
        } catch (CorruptionException e) {
            addRun(sorter, walk.offset());
            end = walk.offset();
            throw e;
        } finally {
            walk.close();
        }
    }

    /** Adds a run with the latest record of each key in the sorter. */
    private void addRun(HintSorter sorter, long runEnd) throws IOException {
        sorter.sort();
        int[] run = new int[sorter.count()];
        int keys = 0;
        long newest = 0;
        long minSequence = Long.MAX_VALUE;
        long maxSequence = 0;
        for (int i = 0; i < run.length; i++) {
            HintCursor entry = sorter.entry(i);
            minSequence = Math.min(minSequence, entry.sequence());
            maxSequence = Math.max(maxSequence, entry.sequence());
            boolean another = i == 0 || !sorter.isRepeated(i - 1);
            if (another || entry.sequence() > newest) { // merge output is not in sequence order
                newest = entry.sequence();
                run[another ? keys++ : keys - 1] = (int) entry.offset();
            }
        }
        sorter.clear();
        if (keys > 0) {
            addRun(new Records(Arrays.copyOf(run, keys), minSequence, maxSequence, runEnd));
        }
    }

    /**
     * Adds a run, merging it with earlier ones to keep their number low. Each record is merged about once per doubling
     * of the record count.
     */
    private void addRun(Records run) throws IOException {
        Records merged = run;
        int left = runs.size();
        while (left > 0 && merged.offsets().length < MAX_MERGED_RUN) {
            Records last = runs.get(left - 1);
            if (last.offsets().length >= MAX_MERGED_RUN || last.offsets().length > 2 * merged.offsets().length) {
                break;
            }
            merged = merge(last, merged);
            left--;
        }
        runs.subList(left, runs.size()).clear();
        runs.add(merged);
    }

    private Records merge(Records earlier, Records later) throws IOException {
        Bounds all = Bounds.between(null, null);
        MergedKeys keys = new MergedKeys(
                all,
                List.of(new RecordRun(segment.handle(), file, earlier), new RecordRun(segment.handle(), file, later)),
                DeadKeyFilter.none(all));
        int[] merged = new int[earlier.offsets().length + later.offsets().length];
        int count = 0;
        while (keys.next()) {
            merged[count++] = keys.offset();
        }
        return new Records(
                Arrays.copyOf(merged, count),
                Math.min(earlier.minSequence(), later.minSequence()),
                Math.max(earlier.maxSequence(), later.maxSequence()),
                later.end());
    }
}
