package io.stave.engine.query.range;

import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ColdReader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * The iterators and buffers of one scan. A closed cursor passes them on to the next, so a scan allocates nothing per
 * segment. Not thread-safe.
 */
final class ScanWorkspace {

    /** A sorter that has held more bytes of a segment is not kept, since an open cursor would pin its memory. */
    private static final int MAX_REUSED_SORT = 16 << 10;

    /** The idle workspaces of a store and its snapshots. They are held weakly, so they cost an idle store nothing. */
    static final class Pool {
        private static final int SLOTS = 16;

        private final AtomicReferenceArray<@Nullable WeakReference<ScanWorkspace>> idle =
                new AtomicReferenceArray<>(SLOTS);
        private final ColdReader cold;

        Pool(ColdReader cold) {
            this.cold = cold;
        }

        ScanWorkspace take() {
            for (int i = 0; i < SLOTS; i++) {
                WeakReference<ScanWorkspace> found = idle.getAndSet(slot(i), null);
                ScanWorkspace workspace = found == null ? null : found.get();
                if (workspace != null) {
                    return workspace;
                }
            }
            return new ScanWorkspace(this);
        }

        private void offer(WeakReference<ScanWorkspace> workspace) {
            for (int i = 0; i < SLOTS; i++) {
                if (idle.compareAndSet(slot(i), null, workspace)) {
                    return;
                }
            }
        }

        /** A thread tends to get its own workspace back, which is still in its processor's cache. */
        private static int slot(int attempt) {
            return ((int) Thread.currentThread().getId() + attempt) & (SLOTS - 1);
        }
    }

    private final Pool pool;
    private final WeakReference<ScanWorkspace> self = Platform.weakReference(this);
    private final SegmentWalk walk = new SegmentWalk();
    private final List<HintRun> hintRuns = new ArrayList<>();
    private final List<RecordRun> recordRuns = new ArrayList<>();
    private final DeferredRuns deferred = new DeferredRuns();
    private final ScanLengths lengths = new ScanLengths();
    private @Nullable HintSorter sorter;
    private KeyRun[] runs = new KeyRun[16];
    private int count;
    private int usedHintRuns;
    private int usedRecordRuns;

    private ScanWorkspace(Pool pool) {
        this.pool = pool;
    }

    SegmentWalk walk() {
        return walk;
    }

    /** Returns an empty sorter for {@code bytes} of a segment. */
    HintSorter sorter(long bytes) {
        if (bytes > MAX_REUSED_SORT) {
            return new HintSorter();
        }
        if (sorter == null) {
            sorter = new HintSorter();
        }
        sorter.clear();
        return sorter;
    }

    /** Adds all runs of a hint to the scan. */
    void addHint(SortedKeys owner, Segment segment, SortedHint hint) {
        for (int run = 0; run < hint.runs(); run++) {
            append(hintRun(owner, segment, hint, run));
        }
    }

    /** Returns an unused iterator for one run of a hint. */
    HintRun hintRun(SortedKeys owner, Segment segment, SortedHint hint, int run) {
        if (usedHintRuns == hintRuns.size()) {
            hintRuns.add(new HintRun(owner, segment, hint, run, pool.cold));
        } else {
            hintRuns.get(usedHintRuns).reset(owner, segment, hint, run);
        }
        return hintRuns.get(usedHintRuns++);
    }

    ScanLengths lengths() {
        return lengths;
    }

    DeferredRuns deferred() {
        return deferred;
    }

    /** Adds an in-memory run to the scan. */
    void addRecords(int segment, ReadableFile file, SortedRecords records) {
        append(recordRun(usedRecordRuns, segment, file, records));
        usedRecordRuns++;
    }

    /** Merges two runs with iterators that the scan does not use yet. */
    SortedRecords merge(int segment, ReadableFile file, SortedRecords earlier, SortedRecords later) throws IOException {
        return SortedRecords.merge(
                recordRun(usedRecordRuns, segment, file, earlier), recordRun(usedRecordRuns + 1, segment, file, later));
    }

    private RecordRun recordRun(int index, int segment, ReadableFile file, SortedRecords records) {
        if (index == recordRuns.size()) {
            recordRuns.add(new RecordRun(segment, file, records));
        } else {
            recordRuns.get(index).reset(segment, file, records);
        }
        return recordRuns.get(index);
    }

    private void append(KeyRun run) {
        if (count == runs.length) {
            runs = Arrays.copyOf(runs, 2 * runs.length);
        }
        runs[count++] = run;
    }

    /**
     * The scan's runs, in the first {@link #count} elements, and room for the deferred ones. The caller may overwrite
     * them.
     */
    KeyRun[] runs() {
        if (runs.length < count + deferred.count()) {
            runs = Arrays.copyOf(runs, 2 * (count + deferred.count()));
        }
        return runs;
    }

    int count() {
        return count;
    }

    /** Returns this workspace to its pool. Its runs must not be used afterwards. */
    void recycle() {
        count = 0;
        usedHintRuns = 0;
        usedRecordRuns = 0;
        pool.offer(self);
    }
}
