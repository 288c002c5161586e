package io.stave.engine.log;

import io.stave.StaveException;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.common.Worker;
import io.stave.engine.io.SyncInterval;
import io.stave.engine.lock.Platform;
import io.stave.engine.storage.Storage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Fsyncs the log in the background, on the {@code stave-force} worker.
 *
 * <ul>
 *   <li>For {@code Durability.interval}, it syncs when the interval of the oldest unsynced write has elapsed.
 *   <li>When writers go idle, it syncs their last writes, in any mode, and appends a sync marker. The marker records
 *       how far the log is durable. Readers in other processes see only what a marker covers, and the next write that
 *       would carry one may be hours away.
 *   <li>It writes unsynced appends back every few MiB, because cold reads would queue behind one long fsync.
 * </ul>
 */
public final class PeriodicSync {

    private static final long NONE = Long.MAX_VALUE;

    /**
     * After this many checks (5 seconds), the log is synced even if writers never pause. Otherwise readers would see
     * OS-mode writes only one segment at a time.
     */
    static final int MAX_CHECKS = 20;

    // States: a sync marker covers everything; there are newer writes; there are none since the last check.
    private static final int MARKED = 0;
    private static final int WRITTEN = 1;
    private static final int IDLE = 2;

    private final ActiveLog log;
    private final Runnable appendSyncMarker;
    private final ChangeSignal changeSignal;

    /** The interval between checks. Writers are idle if nothing was written between two checks. */
    private final long checkNanos;

    private final Worker worker;

    /** A time of {@link Platform#nanoTime}, or NONE. */
    private final AtomicLong deadline = new AtomicLong(NONE);

    private final AtomicInteger state = new AtomicInteger(MARKED);

    /** Whether the worker got no thread for the last group. Leader only. */
    private boolean wakeFailed;

    /** The bytes appended since the leader last synced or requested a write-back. Leader only. */
    private long unwritten;

    private volatile boolean writeBackDue;

    // Worker only.
    long nextCheck;
    int checks;

    /** Creates the syncer. {@code appendSyncMarker} makes the write leader append a marker. */
    public PeriodicSync(ActiveLog log, Runnable appendSyncMarker, ChangeSignal changeSignal, Storage store) {
        this.log = log;
        this.appendSyncMarker = appendSyncMarker;
        this.changeSignal = changeSignal;
        this.checkNanos = store.settings.delays().idleNanos();
        this.worker = store.worker("stave-force", this::workWhenDue);
    }

    /** Requests an fsync within {@code nanos}. {@code Long.MAX_VALUE} requests none. */
    public void request(long nanos) {
        if (nanos == NONE) {
            return;
        }
        worker.keepThread(); // only an interval is a promise; the idle checks can share the timer
        long now = Platform.nanoTime();
        long before = deadline.getAndAccumulate(now + nanos, Math::min);
        if (before > now + nanos && !worker.wake()) {
            // There is no thread to keep the deadline, so the leader syncs now.
            force();
        }
    }

    /** Records that a group was committed. Costs one volatile read under continuous writes. */
    public void appended(int bytes, boolean synced) {
        unwritten = synced ? 0 : unwritten + bytes;
        if (unwritten >= SyncInterval.MIN_BYTES) {
            unwritten = 0;
            writeBackDue = true;
            worker.wake();
        }
        if ((state.get() != WRITTEN && state.getAndSet(WRITTEN) == MARKED) || wakeFailed) {
            wakeFailed = !worker.wake();
        }
    }

    private long workWhenDue() {
        long wait = forceWhenDue();
        if (wait > 0) {
            wait = Math.min(wait, markWhenIdle());
        }
        if (wait == 0) {
            changeSignal.changed(); // the synced writes are now available to the change feed
        } else if (writeBackDue) {
            writeBackDue = false;
            log.writeBack();
            return 0;
        }
        return wait;
    }

    private long forceWhenDue() {
        long due = deadline.get();
        if (due == NONE) {
            return Worker.UNTIL_WOKEN;
        }
        long wait = due - Platform.nanoTime();
        if (wait > 0) {
            return wait;
        }
        force();
        return 0;
    }

    private void force() {
        deadline.set(NONE); // first, because later appends need another fsync
        log.force();
    }

    long markWhenIdle() {
        if (state.get() == MARKED) {
            return Worker.UNTIL_WOKEN;
        }
        long now = Platform.nanoTime();
        if (checks == 0) {
            nextCheck = now + checkNanos;
            checks = 1;
        }
        if (now < nextCheck) {
            return nextCheck - now;
        }
        if (checks < MAX_CHECKS && state.compareAndSet(WRITTEN, IDLE)) {
            nextCheck = now + checkNanos;
            checks++;
            return checkNanos;
        }
        checks = 0;
        if (state.get() == IDLE) {
            mark();
        } else {
            log.force(); // the next group carries the marker; waiting for it here could overrun an interval
        }
        return 0;
    }

    /** Fsyncs the log and appends a sync marker. */
    public void mark() {
        state.set(MARKED); // first, because later appends need another marker
        force();
        try {
            appendSyncMarker.run();
            if (log.markerFailed) {
                state.compareAndSet(MARKED, WRITTEN); // to try again, or readers would wait for the next write
            }
        } catch (StaveException e) {
            // Either the store was closed, which seals everything, or it has stopped, which close must report.
        }
    }

    public void close() {
        worker.close();
    }
}
