package io.stave.engine.keydir;

/**
 * Fills a keydir during recovery. Any number of threads offer the records of all segments, in any order, and the
 * highest sequence of a key wins (I3). A tombstone wins like a put, and hides older puts until {@link #finish} drops
 * it.
 *
 * <p>A record and its copy from a merge have the same sequence; {@link RecordOrder} breaks the tie. Offering a record
 * again changes nothing. Neither the result nor the set of records reported as lost depends on the order of the offers.
 *
 * <p>The {@link #keydir} accepts writes while it is being filled. They win over every offered record.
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

    /**
     * The keydir that is being filled. Until {@link #finish} returns, use {@link #lookUp} instead of its {@code find};
     * a removal leaves a tombstone, and a write reports a previous location only if that has been offered already.
     */
    K keydir();

    /**
     * Offers {@code newest} the record that the keydir holds for a key, which may be a tombstone. Takes no lock. Once
     * {@link #finish} has begun, the order of the record may be lost, but not whether it is a tombstone.
     */
    void lookUp(long high, int low, Key key, NewestRecord newest);

    /**
     * Drops the tombstones and sequences. Call it after all feeds are flushed; later offers throw.
     *
     * @param checkCancelled runs between the parts of the keydir; if it throws, {@link #lookUp} and writes still work
     * @throws IllegalStateException if it was called before
     */
    K finish(Runnable checkCancelled);

    /** As {@link #finish(Runnable)}, without cancellation. */
    default K finish() {
        return finish(() -> {});
    }

    /** Closes the keydir, unless {@link #finish} has returned it. */
    @Override
    void close();
}
