package io.stave.engine.query.range;

import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.Scheduler;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Holds the {@link SortedView} of a store and its snapshots. It is built, and later rebuilt, in the background once
 * scans have spent about as much on avoidable seeks as the build costs. Thread-safe; the lock is held during a build.
 */
public final class SortedViews {

    /** With fewer runs, most of them have a key in every interval. */
    private static final int MIN_RUNS = 12;

    /** A build merges about this many bytes of hints in the time of one seek. */
    private static final int BYTES_PER_SEEK = 512;

    private final Supplier<List<Segment>> segments;
    private final StoreDirectory directory;
    private final Scheduler scheduler;
    private final long minCost;
    private final Mutex lock = new Mutex(LockRank.JOB_STEP);
    private final AtomicLong seeks = new AtomicLong();
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile long cost;
    private volatile SortedView current = SortedView.NONE;
    private volatile boolean closed;

    public SortedViews(Supplier<List<Segment>> segments, StoreDirectory directory, EngineSettings settings) {
        this.scheduler = settings.scheduler();
        this.minCost = settings.index().viewSeeks();
        this.cost = minCost;
        this.segments = segments;
        this.directory = directory;
    }

    SortedView current() {
        return current;
    }

    /** Accounts for a scan whose runs differed from those of the view by {@code runs}. */
    void missed(int runs) {
        if (runs >= MIN_RUNS && seeks.addAndGet(runs) >= cost && !closed && running.compareAndSet(false, true)) {
            if (!scheduler.tryRun("stave-view", this::run)) {
                seeks.set(0);
                running.set(false);
            }
        }
    }

    private void run() {
        lock.lock();
        try {
            try {
                if (!closed) {
                    rebuildIfDue();
                }
            } catch (RuntimeException | OutOfMemoryError e) {
                seeks.set(0);
                new StoreLog(directory.path()).debug("cannot build the sorted view; scans continue without it", e);
            } finally {
                running.set(false);
            }
        } finally {
            lock.unlock();
        }
    }

    private void rebuildIfDue() {
        SortedMap<Long, SortedHint> hints = new TreeMap<>();
        long bytes = 0;
        int runs = 0;
        int covered = 0;
        for (Segment segment : segments.get()) {
            try {
                SortedHint hint = closed ? null : segment.hint().sorted();
                if (hint != null) {
                    hints.put(segment.id(), hint);
                    bytes += hint.length();
                    runs += hint.runs();
                    covered += current.firstRun(segment.id(), hint) < 0 ? 0 : hint.runs();
                }
            } catch (BadHintException e) {
                // Scans read the segment instead.
            }
        }
        cost = minCost + bytes / BYTES_PER_SEEK;
        if (seeks.get() < cost) {
            return;
        }
        // The view may be up to date if the scans were those of an old snapshot.
        if (runs < MIN_RUNS) {
            replace(SortedView.NONE);
        } else if (runs - covered >= MIN_RUNS || covered < current.runs() / 2) {
            replace(new SortedViewBuilder().build(hints, directory, () -> closed));
        }
        seeks.set(0);
    }

    private void replace(SortedView next) {
        lock.lock();
        try {
            SortedView previous = current;
            current = next;
            if (!previous.equals(SortedView.NONE)) { // shared by all stores
                previous.intervals().free();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Cancels a build, waits for it, and frees the view. Open cursors continue without it. */
    public void close() {
        closed = true;
        replace(SortedView.NONE);
    }
}
