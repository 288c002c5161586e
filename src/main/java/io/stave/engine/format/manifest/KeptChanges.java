package io.stave.engine.format.manifest;

import java.util.List;

/**
 * Which deletes merges have dropped, and what decides how long they keep others for followers.
 *
 * @param from merges have dropped deletes and expired values up to this sequence at most: behind it no change is
 *     missing
 * @param followed when somebody has followed the store last, in epoch milliseconds
 * @param marks tell how old records are; the oldest first
 */
public record KeptChanges(long from, long followed, List<Mark> marks) {

    /** The time of {@code followed} for a store without followers. */
    public static final long NEVER = Long.MIN_VALUE;

    /** The state of a new store. */
    public static final KeptChanges NOTHING_DROPPED = new KeptChanges(0, NEVER, List.of());

    /** At {@code time}, in epoch milliseconds, all records up to {@code sequence} had been written, and no others. */
    public record Mark(long time, long sequence) {}

    /** Copies the list. */
    public KeptChanges {
        marks = List.copyOf(marks);
    }
}
