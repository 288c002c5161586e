package io.stave.engine.drop;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.DiskRoom;
import io.stave.MergePlan;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.Worker;
import io.stave.engine.drop.WaitPolicy.Mode;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.merge.UnfinishedDrops;
import io.stave.engine.query.Queries;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.SegmentAppender;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.DropAdmission;
import io.stave.engine.write.KeydirUpdater;
import io.stave.engine.write.WriteQueue;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * Finishes drops, on the {@code stave-drop} worker. A drop can end once every put that it hides is gone from the disk
 * or has a newer record (I18). The {@link PurgeQueue} turns drops into {@link Purge}s, and each {@link Pass} advances
 * some of them.
 *
 * <p>Tombstones give a change feed its deletes, and need no memory afterwards. But they take time and disk space, which
 * a silent drop saves for the segments that merges are about to remove anyway.
 *
 * <p>Nothing here changes what a reader sees, and no progress is stored: an open starts again, and skips the keys that
 * have tombstones.
 */
public final class Purger implements DropAdmission, UnfinishedDrops {

    /** On a nearly full disk, a home starts with at most 1/N of a segment's length in puts. */
    private static final int HOME_DIVISOR = 32;

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Storage store;
    private final ActiveLog log;
    private final Pass.Context context;
    private final DropLimit limit = new DropLimit();
    private final Worker worker;

    /** Held for one pass. Fair, so that a caller gets in between two passes of the worker. */
    private final Mutex lock = new Mutex(LockRank.JOB_STEP, true);

    @GuardedBy("lock")
    private final PurgeQueue purges;

    /** The drops for which the worker was last woken. Leader only. */
    private Drops seen = Drops.NONE;

    private volatile boolean closed;

    /** {@code madeGarbage} is called when merges have new work. */
    public Purger(
            Storage store,
            Queries queries,
            WriteQueue queue,
            KeydirUpdater keydir,
            ActiveLog log,
            Runnable madeGarbage) {
        this.store = store;
        this.log = log;
        this.context = new Pass.Context(store, queries, queue, keydir, new AtomicLong(), madeGarbage, this::ensureOpen);
        this.purges = new PurgeQueue(queue.lastSequence());
        this.worker = store.worker("stave-drop", this::work);
    }

    /** Wakes the worker for new drops. Called by the open, and by the leader after each group. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public void wakeIfNeeded() {
        Drops now = store.reads.drops();
        if (now != seen) {
            limit.changed(seen, now);
            seen = now;
            if (!now.isEmpty()) {
                worker.wake();
            }
        }
    }

    /** At the limit, the caller finishes drops itself, and so also learns why that fails. */
    @Override
    public boolean admit() {
        while (limit.isReached(store.reads.drops())) {
            store.load.await();
            boolean unused = pass(Mode.ADMISSION, Long.MAX_VALUE);
        }
        boolean followed = store.manifestEditor.retention().isOn();
        if (!isDiskLow()) {
            return !followed;
        }
        // The keys in a drop's home need tombstones before any merge can free them, and those might never fit.
        if (log.unsealed().stream().anyMatch(this::isTooLongForAHome)) {
            context.queue().atBarrier(log::roll);
        }
        return true;
    }

    private boolean isDiskLow() {
        try {
            return store.space.pressure() != DiskRoom.Level.AMPLE;
        } catch (IOException e) {
            return false; // the write will report it
        }
    }

    private boolean isTooLongForAHome(SegmentAppender unsealed) {
        return unsealed.segment().liveBytes() > store.sizing.now() / HOME_DIVISOR;
    }

    @Override
    public MergePlan plan(Function<Forecast, MergePlan> planner) {
        lock.lock();
        try {
            ensureOpen(); // a close waits for the lock before it frees the keydir
            return planner.apply(
                    PurgeForecast.of(store.reads, context.queries(), context.keydir(), store.settings.dropStepKeys()));
        } finally {
            lock.unlock();
        }
    }

    @Override
    public long writtenBytes() {
        return context.writtenBytes().get();
    }

    @Override
    public void release() {
        boolean unused = run(Mode.BEFORE_MERGE);
    }

    @Override
    public boolean finish() {
        return run(Mode.AFTER_MERGE);
    }

    /** Drops that begin meanwhile may be left, or the call might never return. */
    private boolean run(Mode mode) {
        List<Drop> before = store.reads.drops().list();
        if (before.isEmpty()) {
            return false;
        }
        store.load.await();
        while (pass(mode, before.get(before.size() - 1).sequence())) {}
        return true;
    }

    /** Runs one pass, and returns the delay in nanoseconds until the next. */
    public long work() {
        try {
            if (store.reads.drops().isEmpty()) {
                store.errorHandler.recoverable().succeeded(Work.DROPS); // a merge may have finished them
                return Worker.UNTIL_WOKEN;
            }
            store.load.awaitInBackground();
            boolean worked = pass(Mode.BACKGROUND, Long.MAX_VALUE);
            store.errorHandler.recoverable().succeeded(Work.DROPS);
            return worked ? 0 : POLL_NANOS;
        } catch (StoreClosedException | StoreFailedException e) {
            return Worker.UNTIL_WOKEN;
        } catch (RuntimeException | OutOfMemoryError e) {
            // The advice in a StoreFullException is meant for a caller, and the full disk is reported anyway.
            if (!(e instanceof StoreFullException)) {
                store.errorHandler.recoverable().failed(Work.DROPS, e);
            }
            return RETRY_NANOS;
        }
    }

    private boolean pass(Mode mode, long lastSequence) {
        lock.lock();
        try {
            ensureOpen();
            return new Pass(context, mode).run(purges, lastSequence);
        } finally {
            lock.unlock();
        }
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
        store.errorHandler.check();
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
