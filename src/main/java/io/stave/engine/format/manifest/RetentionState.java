package io.stave.engine.format.manifest;

import java.util.List;

/**
 * The state that the MANIFEST keeps for the change feed, which needs merges to retain tombstones until consumers have
 * seen them.
 *
 * @param from the highest sequence up to which merges may have dropped tombstones and expired values. The feed is
 *     complete after it
 * @param followed when the change feed was last read, in epoch milliseconds
 * @param marks samples that map times to sequences, oldest first
 */
public record RetentionState(long from, long followed, List<Mark> marks) {

    /** The value of {@code followed} if the change feed has never been read. */
    public static final long NEVER = Long.MIN_VALUE;

    /** The state of a new store. */
    public static final RetentionState NOTHING_DROPPED = new RetentionState(0, NEVER, List.of());

    /** A sample: at {@code time} (epoch milliseconds), exactly the records up to {@code sequence} had been written. */
    public record Mark(long time, long sequence) {}

    public RetentionState {
        marks = List.copyOf(marks);
    }
}
