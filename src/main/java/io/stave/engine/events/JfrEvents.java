package io.stave.engine.events;

import io.stave.CorruptionException;
import io.stave.DiskRoom;
import io.stave.MergeReport;
import io.stave.RecoveryReport;
import io.stave.engine.lock.StackGuard;
import org.jspecify.annotations.Nullable;

/**
 * Emits Java Flight Recorder events, or does nothing if the {@code jdk.jfr} module is absent. The event classes are
 * loaded only when a recording starts, because registering them takes a quarter of the time of the first open.
 *
 * <p>A timed event takes two calls on the same thread. The first returns a token for the second, or null if nothing is
 * recording, which costs one flag check and no allocation.
 */
public final class JfrEvents {

    private static final boolean PRESENT = isPresent("jdk.jfr.Event");

    private JfrEvents() {}

    /** Whether the class exists and this module can read it. */
    static boolean isPresent(String name) {
        try {
            Class<?> event = Class.forName(name, false, JfrEvents.class.getClassLoader());
            return JfrEvents.class.getModule().canRead(event.getModule());
        } catch (ClassNotFoundException | LinkageError e) {
            return false;
        }
    }

    /** Whether the flight recorder has ever been used in this process. */
    private static boolean recording() {
        return PRESENT && Recorder.isWanted();
    }

    // ---- timed events

    public static @Nullable Object beginOpen() {
        return recording() ? Recorder.beginOpen() : null;
    }

    /** Exactly one of {@code report} and {@code failure} is null. */
    public static void endOpen(
            @Nullable Object jfrEvent, String store, @Nullable RecoveryReport report, @Nullable Throwable failure) {
        if (jfrEvent != null) {
            Recorder.endOpen(jfrEvent, store, report, failure);
        }
    }

    public static @Nullable Object beginRoll() {
        return recording() ? Recorder.beginRoll() : null;
    }

    public static void endRoll(
            @Nullable Object jfrEvent, String store, String segment, @Nullable String previous, long previousLength) {
        if (jfrEvent != null) {
            Recorder.endRoll(jfrEvent, store, segment, previous, previousLength);
        }
    }

    public static @Nullable Object beginMerge() {
        return recording() ? Recorder.beginMerge() : null;
    }

    /** {@code failure} is non-null if the merge was cut short. */
    public static void endMerge(
            @Nullable Object jfrEvent,
            String store,
            boolean background,
            MergeReport report,
            @Nullable Throwable failure) {
        if (jfrEvent != null) {
            Recorder.endMerge(jfrEvent, store, background, report, failure);
        }
    }

    /** {@code from} is the offset up to which the segment is already synced. */
    public static @Nullable Object beginForce(long from) {
        return recording() ? Recorder.beginForce(from) : null;
    }

    public static void endForce(@Nullable Object jfrEvent, String store, String segment, long to) {
        if (jfrEvent != null) {
            Recorder.endForce(jfrEvent, store, segment, to);
        }
    }

    public static @Nullable Object beginOperation() {
        if (!recording()) {
            return null;
        }
        StackGuard.ensureRoom(); // this begins a call, and the first event initializes classes
        return Recorder.beginOperation();
    }

    public static void endOperation(@Nullable Object jfrEvent, String store, String operation) {
        if (jfrEvent != null) {
            Recorder.endOperation(jfrEvent, store, operation);
        }
    }

    public static @Nullable Object beginTransaction() {
        return recording() ? Recorder.beginTransaction() : null;
    }

    public static void endTransaction(
            @Nullable Object jfrEvent, String store, boolean committed, int conflicts, long queuedNanos) {
        if (jfrEvent != null) {
            Recorder.endTransaction(jfrEvent, store, committed, conflicts, queuedNanos);
        }
    }

    // ---- instant events

    public static void corruption(String store, CorruptionException damage) {
        if (recording()) {
            Recorder.corruption(store, damage);
        }
    }

    /** Reports that the store has stopped accepting writes. */
    public static void stop(String store, Throwable failure) {
        if (recording()) {
            Recorder.stop(store, failure);
        }
    }

    /** Reports a change in the free space level. */
    public static void lowDisk(String store, DiskRoom room) {
        if (recording()) {
            Recorder.lowDisk(store, room);
        }
    }
}
