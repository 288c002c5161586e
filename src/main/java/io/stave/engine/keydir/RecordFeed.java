package io.stave.engine.keydir;

/** One thread's handle for passing records to a {@link KeydirFiller} while the keydir is loaded. Not thread-safe. */
public interface RecordFeed {

    /** Receives the puts that were superseded. */
    @FunctionalInterface
    interface SupersededListener {
        /** Called on the offering thread. The location is valid only during the call. */
        void onSuperseded(Location superseded);
    }

    /**
     * Offers a record, which may be buffered until {@link #flush}. The sequence must not be negative. See
     * {@link KeyDirectory#put} for the other parameters.
     *
     * @throws IllegalArgumentException if the sequence, offset, length or flags are out of range
     * @throws IllegalStateException if the filler has finished or the keydir is full
     */
    void offer(
            long high,
            int low,
            Key key,
            long sequence,
            boolean tombstone,
            int segment,
            int offset,
            int length,
            int flags);

    /** Applies all buffered records. */
    void flush();
}
