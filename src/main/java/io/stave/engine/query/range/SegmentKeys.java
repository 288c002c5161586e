package io.stave.engine.query.range;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CorruptionException;
import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentHint;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a segment without a usable hint, sorted in memory. When the segment grows, only the new records are read
 * and sorted. A record takes 4 bytes for its offset and, in an active segment, 8 more for its abbreviated key.
 */
final class SegmentKeys {

    /** A run with fewer records is merged into its predecessor, unless that is much longer. */
    private static final int MAX_MERGED_RUN = 1 << 17;

    /** Each run is at least this many times as long as the next. More means fewer seeks, but more merging. */
    private static final int RUN_RATIO = 4;

    private final Segment segment;
    private final ReadableFile file;
    private final Mutex lock;

    @GuardedBy("lock")
    private final List<SortedRecords> runs = new ArrayList<>();

    @GuardedBy("lock")
    private long end = SegmentHeader.LENGTH;

    @GuardedBy("lock")
    private @Nullable CorruptionException damage;

    SegmentKeys(Segment segment, ReadableFile file, boolean ofSnapshot) {
        this.lock = new Mutex(ofSnapshot ? LockRank.SNAPSHOT_SORT : LockRank.SORT);
        this.segment = segment;
        this.file = file;
    }

    Segment segment() {
        return segment;
    }

    /**
     * Adds runs that together contain all keys in the first {@code length} bytes of the segment.
     *
     * @param evenIfDamaged whether keys after a corrupt record may be omitted
     * @throws CorruptionException if a record fails verification, which hides the keys after it
     */
    void addTo(ScanWorkspace scan, long length, boolean evenIfDamaged) throws IOException {
        lock.lock();
        try {
            sortUpTo(length, scan);
            if (damage != null && !evenIfDamaged) {
                throw damage;
            }
            for (SortedRecords run : runs) {
                scan.addRecords(segment.handle(), file, run);
            }
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void sortUpTo(long length, ScanWorkspace scan) throws IOException {
        if (end < length && damage == null) {
            try {
                read(length, scan);
            } catch (CorruptionException e) {
                damage = e;
            }
        }
    }

    /** Reuses the runs that the store has sorted for the first {@code length} bytes of the same active segment. */
    void startFrom(SegmentKeys store, long length, ScanWorkspace scan) throws IOException {
        lock.lock();
        try {
            if (runs.isEmpty()) {
                for (SortedRecords run : store.runsWithin(length, scan)) {
                    runs.add(run);
                    end = run.end();
                }
            }
        } finally {
            lock.unlock();
        }
    }

    private List<SortedRecords> runsWithin(long length, ScanWorkspace scan) throws IOException {
        lock.lock();
        try {
            try {
                sortUpTo(length, scan);
            } catch (SegmentReplacedException e) {
                return new ArrayList<>(); // the snapshot still has the file
            }
            List<SortedRecords> within = new ArrayList<>(runs);
            within.removeIf(run -> run.end() > length);
            return within;
        } finally {
            lock.unlock();
        }
    }

    /** Reads the keys from a hint in the old, unsorted format, which is still smaller than the segment. */
    @SuppressWarnings("GuardedBy") // the lambda runs before the lock is released
    void readUnsorted(SegmentHint hint, long length, ScanWorkspace scan) throws IOException {
        lock.lock();
        try {
            if (end > SegmentHeader.LENGTH) {
                return;
            }
            HintSorter sorter = new HintSorter();
            boolean read = hint.tryRead(entry -> {
                if (!sorter.add(entry)) {
                    addRun(sorter, length, scan);
                    boolean unused = sorter.add(entry);
                }
            });
            if (read) {
                addRun(sorter, length, scan);
                end = length;
            } else {
                runs.clear();
            }
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void read(long length, ScanWorkspace scan) throws IOException {
        SegmentWalk walk = scan.walk();
        walk.open(file, segment.storeId(), segment.id(), end, length);
        HintSorter sorter = scan.sorter(length - end);
        try {
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                if (!sorter.add(record)) {
                    addRun(sorter, record.offset(), scan);
                    end = record.offset();
                    boolean unused = sorter.add(record);
                }
            }
            addRun(sorter, length, scan);
            end = length;
        } catch (CorruptionException e) {
            addRun(sorter, walk.offset(), scan);
            end = walk.offset();
            throw e;
        } finally {
            walk.close();
        }
    }

    @GuardedBy("lock")
    private void addRun(HintSorter sorter, long runEnd, ScanWorkspace scan) throws IOException {
        if (sorter.count() > 0) {
            // Sealed segments without a hint may be many, so they save the memory of abbreviations.
            addRun(SortedRecords.of(sorter, runEnd, segment.state() == Segment.State.ACTIVE), scan);
            sorter.clear();
        }
    }

    /** Adds a run, merging it with earlier ones to keep their number logarithmic. */
    @GuardedBy("lock")
    private void addRun(SortedRecords run, ScanWorkspace scan) throws IOException {
        SortedRecords merged = run;
        int left = runs.size();
        while (left > 0 && merged.count() < MAX_MERGED_RUN) {
            SortedRecords last = runs.get(left - 1);
            if (last.count() >= MAX_MERGED_RUN || last.count() > RUN_RATIO * merged.count()) {
                break;
            }
            merged = scan.merge(segment.handle(), file, last, merged);
            left--;
        }
        runs.subList(left, runs.size()).clear();
        runs.add(merged);
    }
}
