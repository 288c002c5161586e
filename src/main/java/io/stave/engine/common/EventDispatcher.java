package io.stave.engine.common;

import io.stave.CorruptionException;
import io.stave.DiskRoom;
import io.stave.MergeReport;
import io.stave.RecoveryReport;
import io.stave.StoreFailedException;
import io.stave.StoreListener;
import io.stave.engine.events.JfrEvents;
import io.stave.internal.Advice;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Dispatches store events to the log, Java Flight Recorder and the user's listener.
 *
 * <pre>
 *   any thread, any lock held ──▶ EventDispatcher ──▶ log, JfrEvents   on the calling thread
 *                                      └──▶ queue ──▶ listener         on stave-notify, no lock held
 * </pre>
 *
 * <p>Dispatching never throws or blocks. Listener exceptions are logged. Up to {@value #MAX_QUEUED_EVENTS} events are
 * queued for a slow listener; further ones are dropped and their number is logged.
 */
public final class EventDispatcher implements AutoCloseable {

    /** The maximum number of events queued for the listener. */
    static final int MAX_QUEUED_EVENTS = 1024;

    /** Corruption is reported once per location. Beyond this many locations, it is reported once per file. */
    static final int MAX_CORRUPT_LOCATIONS = 1024;

    private final String store;
    private final StoreLog logger;
    private final StoreListener listener;
    private final Worker worker;
    private final AtomicInteger waiting = new AtomicInteger();
    private final AtomicInteger dropped = new AtomicInteger();
    private final Set<String> corruptLocations = ConcurrentHashMap.newKeySet();
    private final Set<String> corruptFiles = ConcurrentHashMap.newKeySet();
    private volatile Consumer<CorruptionException> onCorruption = damage -> {};

    /** Whether the close has stopped waiting for the listener, which then receives no more events. */
    private volatile boolean abandoned;

    /** Creates a dispatcher for the store in the given directory. */
    public EventDispatcher(Path store, StoreListener listener, EngineSettings settings) {
        this.store = store.toString();
        this.logger = new StoreLog(store);
        this.listener = listener;
        this.worker = settings.worker("stave-notify", new BackgroundErrorHandler(), () -> Worker.UNTIL_WOKEN);
    }

    // ---- store events; any thread

    /** Starts timing an open. Pass the result to {@link #opened} or {@link #notOpened} on the same thread. */
    public @Nullable Object beginOpen() {
        return JfrEvents.beginOpen();
    }

    public void opened(@Nullable Object jfrEvent, RecoveryReport report) {
        JfrEvents.endOpen(jfrEvent, store, report, null);
        logger.debug(report.describe(), null);
    }

    /** Reports a failed open. It is not logged, because the caller receives it. */
    public void notOpened(@Nullable Object jfrEvent, Throwable failure) {
        JfrEvents.endOpen(jfrEvent, store, null, failure);
        if (failure instanceof CorruptionException damage && isFirstAtLocation(damage)) {
            dispatch(damage);
        }
    }

    /** Starts timing a roll. Pass the result to {@link #rolled} on the same thread. */
    public @Nullable Object beginRoll() {
        return JfrEvents.beginRoll();
    }

    /** Reports a new active segment, for which writes were blocked for {@code nanos}. Any previous one is complete. */
    public void rolled(
            @Nullable Object jfrEvent, String segment, @Nullable String previous, long previousLength, long nanos) {
        JfrEvents.endRoll(jfrEvent, store, segment, previous, previousLength);
        if (previous != null) {
            enqueue(each -> each.rolled(new StoreListener.Roll(segment, previous, previousLength, nanos)));
        }
    }

    /** Starts timing a merge. Pass the result to {@link #merged} on the same thread. */
    public @Nullable Object beginMerge() {
        return JfrEvents.beginMerge();
    }

    /** Reports the end of a merge, which was cut short if {@code failure} is not null. */
    public void merged(@Nullable Object jfrEvent, boolean background, MergeReport report, @Nullable Throwable failure) {
        JfrEvents.endMerge(jfrEvent, store, background, report, failure);
        if (!report.isEmpty()) {
            enqueue(each -> each.merged(report));
        }
    }

    /**
     * Starts timing the fsync of a segment that is synced up to offset {@code from}. Pass the result to {@link #forced}
     * on the same thread.
     */
    public @Nullable Object beginForce(long from) {
        return JfrEvents.beginForce(from);
    }

    /** Reports that a segment is synced up to offset {@code to}. */
    public void forced(@Nullable Object jfrEvent, String segment, long to) {
        JfrEvents.endForce(jfrEvent, store, segment, to);
    }

    /** Starts timing an API call. Pass the result to {@link #ended} on the same thread. */
    public @Nullable Object beginOperation() {
        return JfrEvents.beginOperation();
    }

    /** Reports the end of an API call. */
    public void ended(@Nullable Object jfrEvent, String operation) {
        JfrEvents.endOperation(jfrEvent, store, operation);
    }

    /** Reports the end of a transaction or update that {@link JfrEvents#beginTransaction} has timed. */
    public void transactionEnded(@Nullable Object jfrEvent, boolean committed, int conflicts, long queuedNanos) {
        JfrEvents.endTransaction(jfrEvent, store, committed, conflicts, queuedNanos);
    }

    /** Sets what marks the file of each {@link #corruption}, before the listener is notified. */
    public void onCorruption(Consumer<CorruptionException> marker) {
        onCorruption = marker;
    }

    /** The number of corrupt locations that have been reported. */
    public long corruptions() {
        return corruptLocations.size();
    }

    /** Reports corruption, once per location (I23). Returns its argument for the caller to throw. */
    public CorruptionException corruption(CorruptionException damage) {
        onCorruption.accept(damage);
        if (isFirstAtLocation(damage)) {
            if (!(listener instanceof UnloggedDamage)) {
                Throwable cause = damage.getCause();
                logger.error(String.valueOf(damage.getMessage()), cause instanceof NoSuchFileException ? null : cause);
            }
            dispatch(damage);
        }
        return damage;
    }

    private boolean isFirstAtLocation(CorruptionException damage) {
        return (corruptFiles.add(damage.file()) || corruptLocations.size() < MAX_CORRUPT_LOCATIONS)
                && corruptLocations.add(damage.file() + '@' + damage.offset());
    }

    private void dispatch(CorruptionException damage) {
        JfrEvents.corruption(store, damage);
        enqueue(each -> each.corrupted(damage));
    }

    /** Reports the fatal error that stopped all writes (I8). */
    public void stopped(Throwable failure) {
        JfrEvents.stop(store, failure);
        logger.error(
                "the store has stopped writing: " + failure + ". Reads still work. "
                        + Advice.of(failure, "To recover, close the store, fix that cause, and open it again."),
                failure);
        enqueue(each -> each.stopped(new StoreFailedException(failure)));
    }

    /** Reports a change in the free space level. {@code advice} replaces the usual remedy. */
    public void room(DiskRoom room, @Nullable String advice) {
        JfrEvents.lowDisk(store, room);
        if (room.level() == DiskRoom.Level.AMPLE) {
            logger.info("disk space is sufficient again: " + room.spareBytes() + " bytes are available for puts.");
        } else {
            logger.warn(
                    "disk space is low: " + room.usableBytes() + " bytes are free, and puts may use "
                            + room.spareBytes() + " bytes."
                            + (advice == null ? " Free disk space, or delete keys and merge." : advice),
                    null);
        }
        enqueue(each -> each.diskRoomChanged(room));
    }

    // ---- the listener

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private void enqueue(Consumer<StoreListener> notice) {
        if (listener == StoreListener.NONE) {
            return;
        }
        if (waiting.incrementAndGet() > MAX_QUEUED_EVENTS) {
            waiting.decrementAndGet();
            dropped.incrementAndGet();
            return;
        }
        try {
            worker.execute(() -> deliver(notice));
        } catch (Throwable e) {
            waiting.decrementAndGet();
            logger.debug("no memory to queue an event for the listener", e);
        }
    }

    private void deliver(Consumer<StoreListener> notice) {
        waiting.decrementAndGet();
        if (abandoned) {
            return;
        }
        try {
            notice.accept(listener);
        } catch (Throwable e) {
            logger.warn(
                    "the listener threw " + e
                            + ". The store is unaffected, but the listener may have missed this event.",
                    e);
        }
        worker.progressed();
        int lost = dropped.getAndSet(0);
        if (lost > 0) {
            logger.warn(
                    "the listener was too slow; dropped " + lost + " events. Move slow work to another thread.", null);
        }
    }

    /** Whether the caller is the listener thread. */
    public boolean isCurrentThread() {
        return worker.isCurrentThread();
    }

    /** Delivers the queued events, unless the listener is stuck. */
    @Override
    public void close() {
        if (!worker.closeUnlessStuck()) {
            abandoned = true;
            logger.warn(
                    "closing without waiting for the listener, which has not returned; dropped " + waiting.get()
                            + " events. Block or call System.exit on another thread.",
                    null);
        }
    }
}
