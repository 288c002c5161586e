package io.stave.engine.damage;

import io.stave.StaveException;
import io.stave.engine.common.Worker;
import io.stave.engine.format.scrub.ScrubState;
import io.stave.engine.lock.Platform;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Paces the background scrub on the {@code stave-scrub} worker, and saves its progress. A {@link ScrubPass} does the
 * reading.
 *
 * <p>A step is due when the pass has verified a smaller share of its bytes than has elapsed of the period. Time during
 * which the store was closed counts, and a pass that is behind catches up at a limited rate. Within a process, the
 * schedule follows the monotonic clock, so a jump of the wall clock does not affect it.
 */
public final class Scrubber {

    private static final long TICK_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long SAVE_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Keeps sums of times from overflowing. */
    private static final long MAX_PERIOD_NANOS = TimeUnit.DAYS.toNanos(50 * 365L);

    /** A pass that is behind reads 1 MiB per second, or twice its usual rate if that is more. */
    private static final double CATCH_UP_NANOS_PER_BYTE = 1e9 / (1 << 20);

    private final Storage store;
    private final long period;
    private final long opened;
    private final Worker worker;

    private volatile ScrubState state = ScrubState.NONE;

    /** When to wake the worker. Like all times here, in nanoseconds since the open. */
    private volatile long due = Long.MAX_VALUE;

    // Confined to the worker, and then to the close.
    private @Nullable ScrubPass pass;
    private long passStart;
    private long nextStep;
    private long nextSave;
    private boolean unsaved;

    public Scrubber(Storage store) {
        this.store = store;
        this.period = Math.min(MAX_PERIOD_NANOS, TimeUnit.NANOSECONDS.convert(store.options.scrubPeriod()));
        this.opened = store.settings.clock().nanos();
        this.worker = store.worker("stave-scrub", this::work);
    }

    /** Reads the progress of earlier processes. Called by the open, before the first {@link #tick}. */
    public void start() {
        state = ScrubState.read(store.directory, store.manifestEditor.storeId());
        long elapsed = TimeUnit.NANOSECONDS.convert(state.sinceStart(Platform.now()));
        passStart = state.started() == ScrubState.NEVER ? -period : -Math.min(MAX_PERIOD_NANOS, elapsed);
        nextStep = Math.max(store.settings.scrub().delayNanos(), state.inProgress() ? 0 : passStart + period);
        due = period == 0 ? Long.MAX_VALUE : nextStep;
    }

    /** The progress so far, including that of earlier processes. */
    public ScrubState state() {
        return state;
    }

    /** Called once per second. Wakes the worker only if it has something to do. */
    public void tick() {
        if (now() >= due && store.load.isComplete() && !store.errorHandler.failed()) {
            worker.wake();
        }
    }

    private long work() {
        if (store.errorHandler.failed()) {
            return Worker.UNTIL_WOKEN;
        }
        if (now() >= nextStep) {
            try {
                nextStep = step();
            } catch (IOException | StaveException | OutOfMemoryError e) {
                nextStep = now() + RETRY_NANOS;
                store.logger.debug("the scrub will try again", e);
            }
        }
        if (unsaved && now() >= nextSave) {
            nextSave = now() + SAVE_NANOS;
            save();
        }
        due = unsaved ? Math.min(nextStep, nextSave) : nextStep;
        long delay = Math.max(0, nextStep - now());
        // A large store needs several steps per tick. A new pass waits for a tick, however short the period.
        return pass != null && delay < TICK_NANOS ? delay : Worker.UNTIL_WOKEN;
    }

    /** Returns the time of the next step. */
    private long step() throws IOException {
        long began = now();
        ScrubPass current = pass;
        if (current == null) {
            current = state.inProgress() ? ScrubPass.resume(store, state) : ScrubPass.begin(store);
            pass = current;
            passStart = state.inProgress() ? passStart : began;
        }
        if (began < scheduled(current)) {
            return scheduled(current);
        }
        long read;
        try {
            read = current.step(store.settings.scrub().stepBytes());
        } finally {
            publish(current);
        }
        if (current.isComplete()) {
            pass = null;
            return passStart + period;
        }
        double nanosPerByte = Math.min(CATCH_UP_NANOS_PER_BYTE, period / (2.0 * current.totalBytes()));
        return Math.max(scheduled(current), began + (long) (read * nanosPerByte));
    }

    /** Returns the time at which a punctual pass has come this far. */
    private long scheduled(ScrubPass current) {
        return passStart + (long) ((double) period * current.doneBytes() / Math.max(1, current.totalBytes()));
    }

    private void publish(ScrubPass current) {
        Instant wall = Platform.now();
        state = current.state(
                wall.minusNanos(now() - passStart).toEpochMilli(),
                current.isComplete() ? wall.toEpochMilli() : state.completed());
        unsaved = true;
    }

    private void save() {
        try {
            if (store.space.roomForOptionalFile(ScrubState.LENGTH)) {
                state.write(store.directory, store.manifestEditor.storeId());
                unsaved = false;
            }
        } catch (IOException | StaveException | OutOfMemoryError e) {
            store.logger.debug("could not write " + ScrubState.NAME, e);
        }
    }

    private long now() {
        return store.settings.clock().nanos() - opened;
    }

    /** Waits for at most one step, and saves the progress if there is any. */
    public void close() {
        worker.close();
        if (unsaved && !store.errorHandler.failed()) {
            save();
        }
    }
}
