package io.stave.engine.keydir;

/** Tracks the newest of the records offered for one key, according to {@link RecordOrder}. Not thread-safe. */
public final class NewestRecord {

    private boolean found;
    private long order;
    private int segment;
    private long packed;

    /** Offers a record; {@code newPacked} is the result of {@link Location#pack}. */
    public void offer(long newOrder, int newSegment, long newPacked) {
        if (!found || RecordOrder.compare(newOrder, newSegment, newPacked, order, segment, packed) > 0) {
            found = true;
            order = newOrder;
            segment = newSegment;
            packed = newPacked;
        }
    }

    /** Whether no record with this sequence or a lower one can replace the current one. */
    public boolean isNewerThan(long sequence) {
        return found && RecordOrder.sequence(order) > sequence;
    }

    /**
     * Fills {@code out} and returns true if the newest record is a put; false if it is a tombstone or there is none.
     */
    public boolean locate(Location out) {
        if (!found || RecordOrder.isTombstone(order)) {
            return false;
        }
        out.set(segment, packed);
        return true;
    }
}
