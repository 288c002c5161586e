package io.stave.engine.range;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.range.RecordRun.Records;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a segment in order. A sealed segment has them sorted in its hint.
 *
 * <p>Without a usable hint they are sorted here, which takes four bytes for each record: its offset. When more was
 * appended since the last call, only that is read and sorted.
 */
final class SegmentKeys {

    /** Runs of fewer records are merged with the run before, unless that is much longer. */
    private static final int LONG = 1 << 17;

    private final StoreDirectory directory;
    private final Segment segment;
    private final ReadableFile file;
    private final boolean keepOpen;

    // Written while this is locked, and by close without the lock.
    private volatile @Nullable SortedHint hint;
    private volatile boolean hintIsNoUse;

    // Guarded by this.
    private final List<Records> runs = new ArrayList<>();
    private long end = SegmentHeader.LENGTH;
    private @Nullable CorruptionException damage;

    /** {@code keepOpen} says whether the file of the hint may stay open until {@link #close}. */
    SegmentKeys(StoreDirectory directory, Segment segment, ReadableFile file, boolean keepOpen) {
        this.directory = directory;
        this.segment = segment;
        this.file = file;
        this.keepOpen = keepOpen;
    }

    /**
     * Adds runs that together have all keys of the part of the segment that counts.
     *
     * @param walk to read records with
     * @param evenIfDamaged whether keys behind damage may be left out
     * @throws CorruptionException if a record does not verify: nothing tells which keys lie behind it
     */
    synchronized void addTo(List<KeyRun> all, SortedKeys.Part part, SegmentWalk walk, boolean evenIfDamaged)
            throws IOException {
        SortedHint sorted = part.hintCounts() ? sortedHint() : null;
        if (sorted != null) {
            for (int run = 0; run < sorted.runs(); run++) {
                all.add(new HintRun(this, segment, sorted.walk(run)));
            }
            return;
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

    /** Starts with the runs that the store has sorted of the first {@code length} bytes of the same active segment. */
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
        return hint != null;
    }

    /** Whether the runs in memory could be dropped, because the segment has got its hint since. */
    boolean isOutdated() {
        return hint == null && !hintIsNoUse && segment.state() == Segment.State.SEALED;
    }

    private @Nullable SortedHint sortedHint() throws IOException {
        if (hintIsNoUse) {
            return null;
        }
        SortedHint open = hint;
        if (open != null) {
            return open;
        }
        try {
            open = SortedHint.open(this::openHint, keepOpen);
            if (open == null) {
                hintIsNoUse = true;
                readUnsortedHint();
                return null;
            }
        } catch (BadHintException e) {
            hintIsNoUse = true; // the segment is read instead
            return null;
        }
        hint = open;
        runs.clear();
        end = SegmentHeader.LENGTH;
        damage = null;
        if (hintIsNoUse) {
            close(); // closed meanwhile; whoever walks over the hint notices
        }
        return open;
    }

    private HintReader openHint() throws BadHintException {
        return HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest());
    }

    /** Reads the keys of a hint in the older format without an order. It is shorter than the segment, at least. */
    private void readUnsortedHint() throws IOException, BadHintException {
        if (end > SegmentHeader.LENGTH) {
            return;
        }
        HintSorter sorter = new HintSorter();
        try (HintReader unsorted = openHint()) {
            unsorted.read(entry -> {
                if (!sorter.add(entry)) {
                    addRun(sorter, segment.length());
                    boolean unused = sorter.add(entry);
                }
            });
        } catch (BadHintException e) {
            runs.clear();
            throw e;
        }
        addRun(sorter, segment.length());
        end = segment.length();
    }

    /**
     * Gives up the hint, which may have been deleted by a merge; from now on the segment is read. Returns what makes
     * the cursor start again behind its last key.
     */
    SegmentReplacedException hintFailed(BadHintException failure) {
        close();
        return new SegmentReplacedException(segment.name(), failure);
    }

    /** Closes the hint. Whoever is still walking over it starts again. */
    void close() {
        hintIsNoUse = true;
        SortedHint open = hint;
        if (open != null) {
            hint = null;
            open.close();
        }
    }

    private void read(long length, SegmentWalk walk) throws IOException {
        walk.open(file, segment.storeId(), segment.id(), end, length);
        HintSorter sorter = new HintSorter();
        try {
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                if (!add(sorter, record)) {
                    addRun(sorter, record.offset());
                    end = record.offset();
                    boolean unused = add(sorter, record);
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

    private static boolean add(HintSorter sorter, RecordCursor record) {
        return sorter.add(
                record.kind(),
                record.flags(),
                record.sequence(),
                record.offset(),
                record.length(),
                record.expiry(),
                record.buffer(),
                record.keyPosition(),
                record.keyLength());
    }

    /** Adds a run of the newest record of each key in the sorter. */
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
            if (another || entry.sequence() > newest) { // what a merge has written is not in the order of sequences
                newest = entry.sequence();
                run[another ? keys++ : keys - 1] = entry.offset();
            }
        }
        sorter.clear();
        if (keys > 0) {
            addRun(new Records(Arrays.copyOf(run, keys), minSequence, maxSequence, runEnd));
        }
    }

    /**
     * Adds a run, merged with earlier ones so that there are few: each record is merged about once for every doubling
     * of the records.
     */
    private void addRun(Records run) throws IOException {
        Records merged = run;
        int left = runs.size();
        while (left > 0 && merged.offsets().length < LONG) {
            Records last = runs.get(left - 1);
            if (last.offsets().length >= LONG || last.offsets().length > 2 * merged.offsets().length) {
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
