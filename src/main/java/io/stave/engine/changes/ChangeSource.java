package io.stave.engine.changes;

import io.stave.engine.format.manifest.History;
import io.stave.engine.format.segment.Segment;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The store whose changes are shown: one that is open here, or one that another process writes. Thread-safe. */
public interface ChangeSource {

    /**
     * All that is durable at some moment.
     *
     * @param version what is newer does not count, though it may lie in a part that is not sealed
     * @param parts the segments
     */
    record Moment(long version, List<Part> parts) {}

    /**
     * A segment.
     *
     * @param sealed whether it never changes again, and has nothing newer than the moment
     * @param end where to stop reading
     */
    record Part(Segment segment, boolean sealed, long end) {}

    /** Somebody follows the store. To be called now and then, so that merges keep deletes. */
    void follow();

    /** Whether deletes are shown. */
    default boolean hasDeletes() {
        return true;
    }

    /** Returns the present moment. */
    Moment now();

    /** Behind this version no change is missing in the moments that were returned before this call. */
    long from();

    /** The highest version that a follower can have seen, as far as this store knows. */
    long newest();

    /** The highest version that reads show here. */
    long visible();

    /** Which opening of the store wrote which sequences. */
    History history();

    /**
     * Tests a condition that a durable write may have made true. A reader in another process learns of writes late, so
     * it refreshes and tests again for some seconds, or until it is interrupted.
     */
    default boolean eventually(BooleanSupplier condition) {
        return condition.getAsBoolean();
    }

    /** Makes all visible writes durable, so that the next moment has them. */
    void sync();

    /** Makes waiting calls of {@link #await} look again soon. */
    void wake();

    /** Calls {@code look} now and after each change, as {@link io.stave.engine.common.ChangeSignal#await} does. */
    <T> @Nullable T await(Supplier<@Nullable T> look, long nanos);
}
