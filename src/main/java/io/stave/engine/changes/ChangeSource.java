package io.stave.engine.changes;

import io.stave.engine.format.manifest.History;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The store behind a change feed: either one open for writing here, or one that another process writes. Thread-safe.
 */
public interface ChangeSource {

    /**
     * The durable contents of the store at one point in time.
     *
     * @param version newer records are excluded, even if they are in an unsealed part
     * @param parts the segments
     */
    record DurableState(long version, List<Part> parts) {}

    /**
     * The durable part of a segment.
     *
     * @param sealed whether the segment is immutable and has no records newer than the state
     * @param end the offset at which to stop reading
     */
    record Part(Segment segment, boolean sealed, long end) {}

    /** Records that the feed is in use. Call this periodically so that merges retain tombstones. */
    void follow();

    /** Returns the current durable state. */
    DurableState now();

    /** The version after which no change is missing from any state returned before this call. */
    long from();

    /** The highest version that may have been assigned, even to a write that is in flight or has failed. */
    long newest();

    /** The highest version visible to reads in this process. */
    long visible();

    /** The history of epochs: which open of the store wrote which sequences. */
    History history();

    /**
     * Tests a condition that a durable write may have made true. A read-only store lags behind the writer, so it
     * refreshes and retests for a few seconds or until interrupted.
     */
    default boolean eventually(BooleanSupplier condition) {
        return condition.getAsBoolean();
    }

    /**
     * Waits for the writes in flight and makes all writes durable, so that the next state includes them. Returns false
     * if the store has stopped.
     */
    boolean sync();

    /** Wakes threads blocked in {@link #await}. */
    void wake();

    /** Calls {@code look} now and after each change, like {@link io.stave.engine.common.ChangeSignal#await}. */
    <T> @Nullable T await(Supplier<@Nullable T> look, long nanos);
}
