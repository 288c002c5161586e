package io.stave.engine.drop;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CorruptionException;
import io.stave.DiskRoom;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.Worker;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.EngineContext;
import io.stave.engine.merge.UnfinishedDrops;
import io.stave.engine.query.Queries;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.Segment;
import io.stave.engine.write.DropAdmission;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finishes drops, on the {@code stave-drop} worker. A drop can end once every put that it hides is gone from the disk
 * or has a newer record (I18).
 *
 * <pre>
 *   published ──silent and large──▶ release the keys ──▶ merges delete dead segments
 *       │                                                    │
 *       ├───────────────▶ write tombstones for the rest ◀────┘ ──▶ write the end
 *       │                                                               ▲
 *       └──a newer drop covers it──▶ await the end of that delegate ────┘
 * </pre>
 *
 * <p>Tombstones give a change feed its deletes, and need no memory afterwards. But they take time and disk space, which
 * a silent drop saves for the segments that merges are about to remove anyway.
 *
 * <p>Nothing here changes what a reader sees, and no progress is stored: an open starts again, and skips the keys that
 * have tombstones. A drop is <em>postponed</em> while an older snapshot is open, whose undo log would need every key,
 * or an older handle, whose commit checks for it.
 */
public final class Purger implements DropAdmission, UnfinishedDrops {

    // New drops wait at these limits. From half of them on, neither snapshots nor merges are waited for.
    static final int MAX_UNFINISHED = 1024;
    private static final int MAX_UNFINISHED_BYTES = 256 << 10;

    /** Merges get this long to remove the segments of a silent drop. Its home cannot be merged meanwhile. */
    static final long MAX_MERGE_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** They get no more time once they have removed nothing for this long. */
    static final long MAX_IDLE_MERGE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final Comparator<Drop> BY_SEQUENCE = Comparator.comparingLong(Drop::sequence);

    private enum Phase {
        AWAIT_DELEGATE,
        RELEASE,
        AWAIT_MERGES,
        TOMBSTONES
    }

    /** How far one drop has come. */
    private static final class Progress {
        Phase phase;
        Bounds rest;

        /** See {@link Delegation}: a newer one in {@link Phase#AWAIT_DELEGATE}, and otherwise an older one. */
        @Nullable
        Drop delegate;

        boolean started;
        long releasedAt;

        // The total length of the segments that are older than the drop, and when that last fell.
        long olderBytes = Long.MAX_VALUE;
        long shrankAt;

        /** Whether its last step found keys that merges may remove. */
        boolean waiting;

        Progress(Drop drop, @Nullable Drop delegate) {
            this.delegate = delegate;
            boolean covered = delegate != null && delegate.sequence() > drop.sequence();
            this.phase = covered ? Phase.AWAIT_DELEGATE : drop.silent() ? Phase.RELEASE : Phase.TOMBSTONES;
            this.rest = drop.range();
        }
    }

    private final EngineContext store;
    private final ReadPath reads;
    private final Queries queries;
    private final WriteQueue queue;
    private final KeydirUpdater keydir;
    private final KeydirLoad load;
    private final Runnable madeGarbage;
    private final NanoClock clock;
    private final Worker worker;

    /** Held for one step of each drop. Fair, so that a caller gets in between two passes of the worker. */
    private final Mutex lock = new Mutex(LockRank.JOB_STEP, true);

    /** By the sequence of the drop. */
    @GuardedBy("lock")
    private final Map<Long, Progress> progress = new HashMap<>();

    @GuardedBy("lock")
    private final Delegation delegation;

    /** The drops for which the worker was last woken. Leader only. */
    private Drops seen = Drops.NONE;

    private volatile boolean closed;

    /** {@code madeGarbage} is called when merges have new work. */
    public Purger(
            EngineContext store,
            Queries queries,
            WriteQueue queue,
            KeydirUpdater keydir,
            KeydirLoad load,
            Runnable madeGarbage) {
        this.store = store;
        this.reads = store.reads();
        this.queries = queries;
        this.queue = queue;
        this.keydir = keydir;
        this.load = load;
        this.madeGarbage = madeGarbage;
        this.delegation = new Delegation(queue.lastSequence());
        this.clock = store.settings().clock();
        this.worker = store.worker("stave-drop", this::work);
    }

    /** Wakes the worker for new drops. Called by the open, and by the leader after each group. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public void wakeIfNeeded() {
        Drops now = reads.drops();
        if (now != seen) {
            seen = now;
            if (!now.isEmpty() && !store.settings().inline()) {
                worker.wake();
            }
        }
    }

    /** At the limit, the caller finishes drops itself, and so also learns why that fails. */
    @Override
    public boolean admit() {
        while (exceeds(reads.drops(), 1)) {
            load.await();
            boolean unused = pass();
        }
        try {
            return !store.manifestEditor().retention().isOn() || store.space().pressure() != DiskRoom.Level.AMPLE;
        } catch (IOException e) {
            return false; // the write will report it
        }
    }

    private static boolean exceeds(Drops drops, int divisor) {
        return drops.list().size() >= MAX_UNFINISHED / divisor || drops.bytes() >= MAX_UNFINISHED_BYTES / divisor;
    }

    @Override
    public void release() {
        boolean unused = run(true);
    }

    @Override
    public boolean finish() {
        return run(false);
    }

    /** Drops that begin meanwhile may be left, or the call might never return. */
    private boolean run(boolean awaitMerges) {
        List<Drop> before = reads.drops().list();
        if (before.isEmpty()) {
            return false;
        }
        load.await();
        // The second round is for delegates that have begun during the first.
        for (int round = 0;
                round < 2 && !before.isEmpty();
                round++, before = reads.drops().list()) {
            long newest = before.get(before.size() - 1).sequence();
            while (steps(drop -> drop.sequence() <= newest && !isPostponed(drop), awaitMerges)) {}
        }
        return true;
    }

    /** Runs one pass, and returns the delay in nanoseconds until the next. */
    public long work() {
        try {
            if (reads.drops().isEmpty()) {
                return Worker.UNTIL_WOKEN;
            }
            load.awaitInBackground();
            boolean worked = pass();
            store.errorHandler().recoverable().succeeded(Work.DROPS);
            return worked ? 0 : POLL_NANOS;
        } catch (StoreClosedException | StoreFailedException e) {
            return Worker.UNTIL_WOKEN;
        } catch (RuntimeException | OutOfMemoryError e) {
            // The advice in a StoreFullException is meant for a caller, and the full disk is reported anyway.
            if (!(e instanceof StoreFullException)) {
                store.errorHandler().recoverable().failed(Work.DROPS, e);
            }
            return RETRY_NANOS;
        }
    }

    /** Among too many drops, a first step ends the small ones. That usually spares the large ones. */
    @SuppressWarnings("GuardedBy") // the predicate runs under the lock
    private boolean pass() {
        boolean crowded = exceeds(reads.drops(), 2);
        return steps(drop -> !isPostponed(drop) || (crowded && !progress.containsKey(drop.sequence())), true)
                || (crowded && steps(drop -> true, false));
    }

    /** Followers wait for the tombstones, so those go ahead while snapshots can spare the memory. */
    private boolean isPostponed(Drop drop) {
        return queries.snapshots().oldestSequence() < drop.sequence()
                && (drop.silent()
                        || !queries.snapshots().canSpare(2 * store.settings().dropStepKeys()));
    }

    /** Takes one step for each selected drop. Returns whether any got further. */
    private boolean steps(Predicate<Drop> selected, boolean awaitMerges) {
        lock.lock();
        try {
            Tombstones tombstones =
                    new Tombstones(reads, queue, store.settings().dropStepKeys() / 2);
            boolean worked = false;
            StaveException unreadable = null;
            boolean released = false;
            List<Drop> unfinished = reads.drops().list();
            List<Drop> busy = new ArrayList<>();
            for (Drop drop : unfinished) {
                ensureOpen();
                if (!selected.test(drop) || isDeferred(drop, busy)) {
                    continue;
                }
                Progress own = progressOf(drop, unfinished, selected);
                boolean releases = own.started && own.phase == Phase.RELEASE;
                try {
                    if (own.phase == Phase.AWAIT_DELEGATE) {
                        worked |= endAfterDelegate(drop, own, unfinished, tombstones);
                    } else if (releases && released) {
                        busy.add(drop); // one after the other, so that each frees its space early
                    } else if (step(drop, own, tombstones, awaitMerges)) {
                        busy.add(drop);
                        worked = true;
                        released |= releases;
                    }
                } catch (CorruptionException e) {
                    unreadable = e; // other ranges may be intact
                }
            }
            tombstones.write();
            if (unreadable != null && !worked) {
                throw unreadable;
            }
            return worked;
        } finally {
            lock.unlock();
        }
    }

    /**
     * A drop does not start while one that it covers is busy. The drops that arrive meanwhile then share one walk of
     * the range, where each pass would otherwise start another.
     */
    @GuardedBy("lock")
    private boolean isDeferred(Drop drop, List<Drop> busy) {
        return !progress.containsKey(drop.sequence())
                && busy.stream().anyMatch(older -> Delegation.covers(drop, older));
    }

    @GuardedBy("lock")
    @SuppressWarnings("GuardedBy") // the predicate runs under the lock
    private Progress progressOf(Drop drop, List<Drop> unfinished, Predicate<Drop> selected) {
        Progress own = progress.get(drop.sequence());
        if (own == null) {
            Drop newer = delegation.newer(drop, unfinished, selected.and(other -> !isPostponed(other)));
            own = new Progress(
                    drop, newer != null ? newer : delegation.older(drop, unfinished, other -> isWorking(other)));
            progress.put(drop.sequence(), own);
        }
        return own;
    }

    @GuardedBy("lock")
    private boolean isWorking(Drop drop) {
        Progress own = progress.get(drop.sequence());
        return own != null && own.phase != Phase.AWAIT_DELEGATE;
    }

    @GuardedBy("lock")
    private boolean endAfterDelegate(Drop drop, Progress own, List<Drop> unfinished, Tombstones tombstones) {
        boolean ended = Collections.binarySearch(unfinished, Objects.requireNonNull(own.delegate), BY_SEQUENCE) < 0;
        if (ended) {
            add(drop, own, HiddenKeys.none(drop), tombstones);
        }
        return ended;
    }

    @GuardedBy("lock")
    private boolean step(Drop drop, Progress own, Tombstones tombstones, boolean awaitMerges) {
        // Reading the same keys again in each pass would slow down the release of a newer drop.
        boolean unchanged = own.phase == Phase.AWAIT_MERGES && !olderSegmentsShrank(drop, own);
        if (own.waiting && unchanged && awaitMerges && mayMerge(own)) {
            return false;
        }
        own.waiting = false;
        HiddenKeys step = HiddenKeys.find(
                queries.keys(), drop, own.delegate, own.rest, store.settings().dropStepKeys());
        boolean small = !own.started && step.rest() == null;
        own.started = true;
        if (own.phase == Phase.RELEASE && !small) {
            release(drop, own, step);
            return true;
        }
        if (own.phase == Phase.AWAIT_MERGES && step.isWorthMerging()) {
            own.waiting = awaitMerges && mayMerge(own);
            own.phase = own.waiting ? own.phase : Phase.TOMBSTONES;
            return !own.waiting;
        }
        if (own.phase == Phase.TOMBSTONES) {
            step.omitRewritten(queries.keys());
        }
        add(drop, own, step, tombstones);
        return true;
    }

    @GuardedBy("lock")
    @SuppressWarnings("GuardedBy") // the lambda runs before the lock is released
    private void add(Drop drop, Progress own, HiddenKeys step, Tombstones tombstones) {
        Bounds rest = step.rest();
        tombstones.add(drop, step, () -> {
            if (rest != null) {
                own.rest = rest;
            } else {
                progress.remove(drop.sequence());
                delegation.ended(drop);
                madeGarbage.run(); // its home can be merged now
            }
        });
    }

    private void release(Drop drop, Progress own, HiddenKeys step) {
        if (own.delegate != null && step.hasKeyIn(own.delegate.range())) {
            own.delegate = null; // a released put no longer shadows the older ones of its key
        }
        step.release(reads, keydir);
        Bounds rest = step.rest();
        own.rest = rest == null ? drop.range() : rest;
        if (rest == null) {
            own.phase = Phase.AWAIT_MERGES;
            own.releasedAt = clock.nanos();
            if (keydir.hasUnreferencedBlobs()) {
                queue.force(); // the leader deletes them after an fsync
            }
            madeGarbage.run(); // not earlier, or merges would copy keys that are about to be released
        }
    }

    /** Whether the segments that are older than the drop have shrunk since the last call. */
    private boolean olderSegmentsShrank(Drop drop, Progress own) {
        long olderBytes = reads.segments().stream()
                .filter(segment -> segment.maxSequence() < drop.sequence())
                .mapToLong(Segment::length)
                .sum();
        if (olderBytes >= own.olderBytes) {
            return false;
        }
        own.olderBytes = olderBytes;
        own.shrankAt = clock.nanos();
        return true;
    }

    /** Whether merges may yet remove more of the hidden puts. */
    private boolean mayMerge(Progress own) {
        long now = clock.nanos();
        return now - own.releasedAt < MAX_MERGE_NANOS && now - own.shrankAt < MAX_IDLE_MERGE_NANOS;
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
        store.errorHandler().check();
    }

    /** Cancels all work after its current step. The next open resumes it. */
    @SuppressWarnings("LockNotBeforeTry") // the lock is taken only to wait for its holder
    public void close() {
        closed = true;
        worker.close();
        lock.lock();
        lock.unlock();
    }
}
