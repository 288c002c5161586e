package io.stave.engine.keydir;

/**
 * Fills a keydir during recovery. Any number of threads offer the records of all segments, in any order, and the
 * highest sequence of a key wins (I3). A tombstone wins like a put, and hides older puts until {@link #finish} drops
 * it.
 *
 * <p>A record and its copy from a merge have the same sequence; {@link RecordOrder} breaks the tie. Offering a record
 * again changes nothing. Neither the result nor the set of records reported as lost depends on the order of the offers.
 *
 * @param <K> the type of the keydir
 */
public interface KeydirFiller<K extends KeyDirectory> extends AutoCloseable {

    /**
     * Returns a feed for one thread, which must flush it at the end.
     *
     * @param losses called with each put that loses; tombstones that lose are not reported
     */
    RecordFeed feed(RecordFeed.SupersededListener losses);

    /**
     * Announces the expected total number of keys, so that tables need not grow step by step. If the estimate is too
     * high, {@link #finish} releases the excess memory.
     */
    void expect(long keys);

    /** The keydir that is being filled. Before {@link #finish}, only a {@link StripeFiller} can make it usable. */
    K keydir();

    /**
     * Drops the tombstones and sequences. Call it after all feeds are flushed; later offers throw.
     *
     * @throws IllegalStateException if it was called before
     */
    K finish();

    /** Closes the keydir, unless {@link #finish} has returned it. Must not run concurrently with it. */
    @Override
    void close();
}
