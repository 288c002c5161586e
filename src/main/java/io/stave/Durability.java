package io.stave;

import java.time.Duration;
import java.util.Objects;

/**
 * The failures that an acknowledged write survives. A write is acknowledged when its call returns or its future
 * completes normally.
 *
 * <table>
 * <caption>Durability modes</caption>
 * <tr><th></th><th>Process crash</th><th>Power loss or OS crash</th><th>Cost</th></tr>
 * <tr><td>{@link #SYNC}</td><td>no loss</td><td>no loss</td><td>one fsync per group of writes</td></tr>
 * <tr><td>{@link #interval(Duration) interval}</td><td>no loss</td><td>loses the last interval</td> <td>one fsync per
 * interval</td></tr>
 * <tr><td>{@link #OS}</td><td>no loss</td><td>may lose any unsynced write</td><td>none</td></tr>
 * </table>
 *
 * <p>In every mode, a crash never leaves a partial value and loses only the most recent writes: if a write survives, so
 * do all writes with lower versions. {@link Stave#sync()}, {@link Stave#close()} and any {@code SYNC} write also make
 * all earlier writes durable.
 *
 * @since 0.1
 */
public final class Durability {
    private enum Kind {
        SYNC,
        INTERVAL,
        OS
    }

    private static final Duration MIN_INTERVAL = Duration.ofMillis(1);
    private static final Duration MAX_INTERVAL = Duration.ofHours(1);

    /**
     * The write and all writes before it are fsynced before it is acknowledged. It is not visible until then, so a
     * crash never undoes a value that a call has returned. Only the function of a {@link Transaction} or an update can
     * see it earlier. Concurrent writers share an fsync.
     */
    public static final Durability SYNC = new Durability(Kind.SYNC, Duration.ZERO);

    /**
     * The write is acknowledged and visible once it has been handed to the operating system. It survives a process
     * crash, but power loss discards whatever has not been written back or fsynced, which can be a lot of data and
     * arbitrarily old. Suitable for data that can be rebuilt.
     */
    public static final Durability OS = new Durability(Kind.OS, Duration.ZERO);

    private final Kind kind;
    private final Duration window;

    private Durability(Kind kind, Duration window) {
        this.kind = kind;
        this.window = window;
    }

    /**
     * Returns a mode that fsyncs in the background, within {@code window} of each write. A write is acknowledged and
     * visible once it has been handed to the operating system, and survives a process crash. Power loss discards at
     * most the writes of the last window plus the duration of the fsync itself, even if readers have seen them.
     *
     * @param window the maximum time from acknowledgement to the start of the fsync, 1 ms to 1 h
     * @return the mode, equal to any other with the same window
     * @throws IllegalArgumentException if the window is shorter than 1 ms or longer than 1 h
     */
    public static Durability interval(Duration window) {
        Objects.requireNonNull(window, "window");
        if (window.compareTo(MIN_INTERVAL) < 0 || window.compareTo(MAX_INTERVAL) > 0) {
            throw new IllegalArgumentException("interval must be from 1 ms to 1 h: " + window);
        }
        return new Durability(Kind.INTERVAL, window);
    }

    /** {@return whether this is {@link #SYNC}} */
    public boolean isSync() {
        return kind == Kind.SYNC;
    }

    /** {@return whether this mode was created by {@link #interval(Duration)}} */
    public boolean isInterval() {
        return kind == Kind.INTERVAL;
    }

    /** {@return whether this is {@link #OS}} */
    public boolean isOs() {
        return kind == Kind.OS;
    }

    /** {@return the window passed to {@link #interval(Duration)}, or zero for the other modes} */
    public Duration interval() {
        return window;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Durability that && kind == that.kind && window.equals(that.window);
    }

    @Override
    public int hashCode() {
        return 31 * kind.hashCode() + window.hashCode();
    }

    /** {@return {@code SYNC}, {@code OS}, or {@code INTERVAL(PT0.05S)}} */
    @Override
    public String toString() {
        return kind == Kind.INTERVAL ? "INTERVAL(" + window + ")" : kind.name();
    }
}
