package io.stave.engine.query.range;

import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.segments.Segment;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * The runs that a scan has not sought yet, because a {@link SortedView} shows that they have no key between its start
 * and a frontier. Seeking a run early is always correct. Reusable, but not thread-safe.
 */
final class DeferredRuns {

    /**
     * A scan reads one interval per this many runs, then seeks the rest. By then it has usually needed nearly all, or
     * it is crossing keys that are dead or merged away.
     */
    private static final int RUNS_PER_INTERVAL = 4;

    private static final int NOT_STARTED = -1;

    private SortedView view = SortedView.NONE;

    // By the view's run numbers. The due runs are pending ones that must be sought now.
    private final BitSet pending = new BitSet();
    private final BitSet due = new BitSet();
    private Segment[] segments = {};
    private SortedHint[] hints = {};
    private int[] runsInHint = {};

    private final byte[] frontier = new byte[ViewIntervals.MAX_ANCHOR];
    private int frontierLength;
    private int nextInterval;
    private int intervalsRead;
    private int nextRun;
    private int count;

    void reset(SortedView newView) {
        pending.clear();
        due.clear();
        nextInterval = NOT_STARTED;
        intervalsRead = 0;
        count = 0;
        nextRun = 0;
        if (view != newView) {
            view = newView;
            segments = new Segment[view.runs()];
            hints = new SortedHint[view.runs()];
            runsInHint = new int[view.runs()];
        }
    }

    /** Defers all runs of a hint, or returns false if the view does not cover it. */
    @SuppressWarnings("ReferenceEquality")
    boolean add(Segment segment, SortedHint hint) {
        // The previous scan usually added the same hints in the same order, which saves several cache misses here.
        if (nextRun == hints.length || hints[nextRun] != hint) {
            int first = view.firstRun(segment.id(), hint);
            if (first < 0) {
                return false;
            }
            for (int run = 0; run < hint.runs(); run++) {
                hints[first + run] = hint;
                segments[first + run] = segment;
                runsInHint[first + run] = run;
            }
            nextRun = first;
        }
        while (nextRun < hints.length && hints[nextRun] == hint) {
            pending.set(nextRun++);
            count++;
        }
        return true;
    }

    /** The number of runs added. */
    int count() {
        return count;
    }

    /** Returns a run to seek before the scan may consume {@code top} (or end, if that is null), or -1 if none. */
    int nextDue(@Nullable KeyRun top, Bounds bounds) throws IOException {
        while (due.isEmpty() && !pending.isEmpty() && (top == null || hasReachedFrontier(top, bounds))) {
            ViewIntervals table = view.intervals();
            if (intervalsRead++ < count / RUNS_PER_INTERVAL && table.tryRetain()) {
                try {
                    readInterval(table, bounds);
                } finally {
                    table.release();
                }
            } else {
                makeAllDue();
            }
        }
        return due.nextSetBit(0);
    }

    private boolean hasReachedFrontier(KeyRun top, Bounds bounds) throws IOException {
        return nextInterval == NOT_STARTED
                || isBelowFrontier(top.bytes(), top.keyAt, top.keyLength) == bounds.descending();
    }

    private boolean isBelowFrontier(byte[] key, int at, int length) {
        return Arrays.compareUnsigned(key, at, at + length, frontier, 0, frontierLength) < 0;
    }

    private void readInterval(ViewIntervals table, Bounds bounds) {
        boolean descending = bounds.descending();
        byte[] start = descending ? bounds.to() : bounds.from();
        byte[] end = descending ? bounds.from() : bounds.to();
        int interval = nextInterval;
        if (interval == NOT_STARTED) {
            interval = start == null ? table.count() - 1 : table.find(start, frontier);
        }
        table.runs(interval, due);
        due.and(pending);
        nextInterval = descending ? interval - 1 : interval + 1;
        boolean last = nextInterval < 0 || nextInterval == table.count();
        if (!last) {
            frontierLength = table.anchor(Math.max(interval, nextInterval), frontier);
            last = end != null && isBelowFrontier(end, 0, end.length) != descending;
        }
        if (last) {
            pending.and(due);
        }
    }

    void makeAllDue() {
        due.or(pending);
    }

    /** Returns an iterator for a due run, which stays due until {@link #sought} in case the seek fails. */
    KeyRun open(int run, SortedKeys owner, ScanWorkspace scan) {
        return scan.hintRun(owner, segments[run], hints[run], runsInHint[run]);
    }

    void sought(int run) {
        due.clear(run);
        pending.clear(run);
    }
}
