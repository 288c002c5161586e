package io.stave.engine.keydir;

/**
 * Fills a keydir while a store is recovered. Any number of threads offer the records of all segments, in any order, and
 * the one with the largest sequence wins (I3). A tombstone wins like a put, and hides older puts until {@link #finish}
 * drops it.
 *
 * <p>A record and its copy that a merge made have the same sequence. Of these the one in the segment with the larger id
 * wins, then the one with the larger offset. Offering the same record again changes nothing. The result does not depend
 * on the order, nor do the records that are reported as lost in all.
 *
 * @param <K> the type of the keydir
 * @since 0.1
 */
public interface KeydirFiller<K extends Keydir> extends AutoCloseable {

    /**
     * Returns what one thread offers its records to; that thread flushes it at the end.
     *
     * @param losses is called with each put that loses; tombstones that lose are not reported
     * @return the feed
     */
    RecordFeed feed(RecordFeed.Losses losses);

    /**
     * Announces about how many keys will come, so that tables need not grow step by step. Called before the first
     * record.
     *
     * @param keys an estimate; if it is too high, {@link #finish} gives the memory back
     */
    void expect(long keys);

    /**
     * Ends the filling and drops tombstones. Called when all threads have ended; later offers throw.
     *
     * @return the keydir, the same as one that was filled by puts
     * @throws IllegalStateException if it has ended before
     */
    K finish();

    /** Frees the memory if the filling was broken off. Does nothing after {@link #finish}. */
    @Override
    void close();
}
