package io.stave.engine.log;

import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.common.Worker;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Forces the log when no writer does, on the worker {@code stave-force}.
 *
 * <ul>
 *   <li>For {@code Durability.interval} it forces when the oldest unforced write has waited for its interval.
 *   <li>When writers are idle it forces what they wrote last, in whatever mode, and has a sync marker appended. Readers
 *       in other processes show only what a marker covers, and the next group, which would bring one, may not come for
 *       hours.
 * </ul>
 */
public final class PeriodicSync {

    private static final long NONE = Long.MAX_VALUE;

    /** Writers are idle if nothing was written between two checks, which are so far apart. */
    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /**
     * After so many checks, 5 seconds, writers that never pause are forced too. Without that, readers would see writes
     * in OS mode only segment by segment.
     */
    static final int MOST_CHECKS = 20;

    // Everything is covered by a sync marker; something was written since; nothing was written since the last check.
    private static final int MARKED = 0;
    private static final int WRITTEN = 1;
    private static final int IDLE = 2;

    private final ActiveLog log;
    private final Runnable appendSyncMarker;
    private final BackgroundErrorHandler health;
    private final ChangeSignal news;

    /** Whether to check for idle writers at all. */
    private volatile boolean checksIdle;

    private final Worker worker;
    private final long origin = System.nanoTime();

    /** Nanoseconds after the origin, or NONE. */
    private final AtomicLong deadline = new AtomicLong(NONE);

    private final AtomicInteger state = new AtomicInteger(MARKED);

    // The worker only.
    private long nextCheck;
    int checks;

    /** {@code appendSyncMarker} has the leader append one. */
    public PeriodicSync(ActiveLog log, Runnable appendSyncMarker, WriteContext store) {
        BackgroundErrorHandler health = store.health();
        boolean inline = store.inline();
        this.log = log;
        this.appendSyncMarker = appendSyncMarker;
        this.health = health;
        this.news = store.news();
        this.checksIdle = !inline;
        this.worker = new Worker("stave-force", health, inline, this::workWhenDue);
    }

    /** Asks for a force within {@code nanos}; {@code Long.MAX_VALUE} asks for nothing. */
    public void request(long nanos) {
        if (nanos == NONE) {
            return;
        }
        long now = System.nanoTime() - origin;
        long before = deadline.getAndAccumulate(now + nanos, Math::min);
        if (before > now + nanos) {
            try {
                worker.start();
            } catch (OutOfMemoryError e) {
                // There is no memory for the thread, so the leader forces.
                deadline.set(NONE);
                log.force();
                return;
            }
            worker.wake();
        }
    }

    /** A group was committed. As long as writes go on this costs one read of a field. */
    public void appended() {
        if (state.get() != WRITTEN && state.getAndSet(WRITTEN) == MARKED && checksIdle) {
            try {
                worker.wake();
            } catch (OutOfMemoryError e) {
                // There is no memory for the thread. Only readers wait, and the next group tries again.
                state.set(MARKED);
            }
        }
    }

    private long workWhenDue() {
        long wait = forceWhenDue();
        if (wait > 0 && checksIdle) {
            wait = Math.min(wait, markWhenIdle());
        }
        if (wait == 0) {
            news.changed(); // what was forced counts from now on for those who follow the store
        }
        return wait;
    }

    private long forceWhenDue() {
        long due = deadline.get();
        if (due == NONE) {
            return Worker.NOT_BEFORE_WOKEN;
        }
        long wait = due - (System.nanoTime() - origin);
        if (wait > 0) {
            return wait;
        }
        // First, because what is appended from here on needs another force.
        deadline.set(NONE);
        log.force();
        return 0;
    }

    long markWhenIdle() {
        if (state.get() == MARKED) {
            return Worker.NOT_BEFORE_WOKEN;
        }
        long now = System.nanoTime() - origin;
        if (checks == 0) {
            nextCheck = now + CHECK_NANOS;
            checks = 1;
        }
        if (now < nextCheck) {
            return nextCheck - now;
        }
        if (checks < MOST_CHECKS && state.compareAndSet(WRITTEN, IDLE)) {
            nextCheck = now + CHECK_NANOS;
            checks++;
            return CHECK_NANOS;
        }
        checks = 0;
        if (state.get() == IDLE) {
            mark();
        } else {
            log.force(); // the next group brings the marker, for which to wait could take longer than an interval
        }
        return 0;
    }

    /** For tests that count forces: does not check for idle writers any more. */
    public void neverIdle() {
        checksIdle = false;
    }

    /** Forces everything, and has a sync marker appended. */
    public void mark() {
        state.set(MARKED); // first, because what is appended from here on needs another marker
        log.force();
        try {
            appendSyncMarker.run();
        } catch (StaveException e) {
            // The store was closed meanwhile, which seals everything, or has stopped, which the close has to report.
            health.notReported(e);
        }
    }

    public void close() {
        worker.close();
    }
}
