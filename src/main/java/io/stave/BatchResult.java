package io.stave;

import java.util.Objects;

/**
 * The outcome of applying a {@link Batch}.
 *
 * @param applied whether all conditions held. If so, every write was applied; otherwise none was
 * @param failedCondition zero-based index of the first condition that failed, in the order the conditions were added,
 *     or {@link #NONE} if the batch was applied
 * @param firstVersion the version of the first write, or {@link Stave#NO_VERSION} if nothing was written
 * @param count the number of writes applied; their versions are consecutive
 * @since 0.1
 */
public record BatchResult(boolean applied, int failedCondition, long firstVersion, int count) {
    /** The value of {@link #failedCondition()} when all conditions held: -1. */
    public static final int NONE = -1;

    /**
     * Returns the version of one write.
     *
     * @param write zero-based index of the put or delete, in the order the writes were added
     * @return the version of that write
     * @throws IndexOutOfBoundsException if {@code write} is negative or not less than {@link #count()}
     */
    public long version(int write) {
        return firstVersion + Objects.checkIndex(write, count);
    }
}
