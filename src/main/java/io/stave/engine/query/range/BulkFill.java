package io.stave.engine.query.range;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.StaveException;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.Scheduler;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.query.rangeindex.Leaf;
import io.stave.engine.query.rangeindex.RangeIndex;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Fills the range index in one background pass where scans keep missing it: in each key space, between the lowest and
 * the highest key at which they have started. A pass seeks once for thousands of keys, and a scan's own fill for each
 * hundred. What looks like a key space may be the first part of a composite key, of which there are thousands. So the
 * spaces with the fewest misses share one pass.
 *
 * <p>A pass displaces no leaves, and may take a multiple of the time that the misses have. So a few scans cost little.
 * That multiple halves with each pass, since a range that has to be filled again and again gains nothing. Thread-safe.
 */
public final class BulkFill {

    private static final int FIRST_MULTIPLE = 32;
    private static final int MAX_SPACES = 16;

    /** The wait for a scan's own fill. */
    private static final long BUSY_NANOS = 100_000;

    /** Where the scans of one key space have missed since its last pass. */
    private final class Demand {
        final byte[] space;
        final AtomicLong creditNanos = new AtomicLong();
        volatile int multiple = FIRST_MULTIPLE;

        // Guarded by the lock.
        int misses;
        byte[] lowest = {};
        byte[] highest = {};

        /** Where the pass continues. Confined to the running pass. */
        byte @Nullable [] next;

        Demand(byte[] space) {
            this.space = space;
        }

        /** Adds misses that have started between two keys, and have taken this long together. */
        void add(int count, byte[] low, byte[] high, long nanos) {
            lowest = misses == 0 || Bounds.compare(low, lowest) < 0 ? low : lowest;
            highest = misses == 0 || Bounds.compare(high, highest) > 0 ? high : highest;
            misses = Math.min(minMisses, misses + count);
            creditNanos.addAndGet(nanos * multiple);
        }

        boolean isDue() {
            return misses == minMisses && creditNanos.get() > 0;
        }
    }

    private final RangeIndex index;
    private final Scheduler scheduler;
    private final int minMisses;
    private final Mutex lock = new Mutex();

    @GuardedBy("lock")
    private final List<Demand> demands = new ArrayList<>();

    /** The misses of the spaces that have lost their place in that list. */
    @GuardedBy("lock")
    private final Demand others = new Demand(new byte[0]);

    private final Mutex passing = new Mutex(LockRank.JOB_STEP);
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile boolean closed;

    public BulkFill(RangeIndex index, EngineSettings settings) {
        this.index = index;
        this.scheduler = settings.scheduler();
        this.minMisses = settings.index().fillMisses();
    }

    RangeIndex index() {
        return index;
    }

    /** Records a scan that has started in a gap. Does not wait (I11). */
    void missed(Bounds scan, long nanos, LiveKeys keys) {
        byte[] start = scan.descending() ? scan.to() : scan.from();
        if (start == null || !index.hasSpareRoom() || !lock.tryLock()) {
            return;
        }
        Demand due;
        try {
            Demand demand = demandOf(scan.from());
            demand.add(1, start, start, nanos);
            due = demand.isDue() ? demand : others.isDue() ? others : null;
        } finally {
            lock.unlock();
        }
        if (due != null && !closed && !scheduler.isInline() && running.compareAndSet(false, true)) {
            if (!scheduler.tryRun("stave-index", () -> run(due, keys))) {
                running.set(false);
            }
        }
    }

    @GuardedBy("lock")
    private Demand demandOf(byte[] key) {
        int length = Bounds.spaceLength(key, key.length);
        Demand fewest = null;
        for (Demand demand : demands) {
            if (Arrays.equals(demand.space, 0, demand.space.length, key, 0, length)) {
                return demand;
            }
            fewest = fewest == null || demand.misses < fewest.misses ? demand : fewest;
        }
        if (fewest != null && demands.size() == MAX_SPACES) {
            demands.remove(fewest);
            if (fewest.misses > 0) {
                long nanos = Math.max(0, fewest.creditNanos.get()) / Math.max(1, fewest.multiple);
                others.add(fewest.misses, fewest.lowest, fewest.highest, nanos);
            }
        }
        demands.add(new Demand(Arrays.copyOf(key, length)));
        return demands.get(demands.size() - 1);
    }

    private void run(Demand demand, LiveKeys keys) {
        passing.lock();
        try {
            boolean more = true;
            while (more && !closed && demand.creditNanos.get() > 0) {
                long start = Platform.nanoTime();
                more = step(demand, keys);
                demand.creditNanos.addAndGet(start - Platform.nanoTime());
            }
        } catch (IOException | StaveException | OutOfMemoryError e) {
            endPass(demand); // scans meet the failure themselves, if it concerns them
        } finally {
            running.set(false);
            passing.unlock();
        }
    }

    /** Returns whether the pass goes on. */
    private boolean step(Demand demand, LiveKeys keys) throws IOException {
        byte[] from;
        byte[] end;
        lock.lock();
        try {
            from = demand.next == null ? demand.lowest : demand.next;
            end = demand.highest;
        } finally {
            lock.unlock();
        }
        byte[] gap = index.hasSpareRoom() ? index.nextGap(from, end) : null;
        if (gap == null) {
            endPass(demand);
            return false;
        }
        demand.next = gap;
        try (RangeIndex.Fill fill = index.beginBulkFill(gap, end)) {
            if (fill == null) {
                Platform.park(null, BUSY_NANOS);
                return true;
            }
            List<Leaf> leaves = keys.readLeaves(fill, false);
            fill.install(leaves);
            demand.next = leaves.isEmpty() ? end : leaves.get(leaves.size() - 1).to();
        } catch (SegmentReplacedException e) {
            // The next step reads the outputs of the merge.
        }
        return true;
    }

    private void endPass(Demand demand) {
        lock.lock();
        try {
            demand.next = null;
            demand.misses = 0;
            demand.multiple = demand.multiple / 2;
            demand.creditNanos.set(0);
        } finally {
            lock.unlock();
        }
    }

    /** Cancels a pass, and waits for its current step. */
    @SuppressWarnings("LockNotBeforeTry") // the lock is taken only to wait for its holder
    public void close() {
        closed = true;
        passing.lock();
        passing.unlock();
    }
}
