package io.stave.engine.keydir;

/**
 * While the keydir is loaded, buffers one thread's records by stripe (a partition of the keydir), and passes them to a
 * {@link CompactFiller} in batches.
 *
 * <p>Inserting records one at a time would cost a cache miss and a TLB miss each in a large store. A batch targets a
 * single stripe, 1/256 of the keydir, and its slots are all prefetched first, so that the misses overlap.
 *
 * <p>Not thread-safe. Uses 1 MiB of heap once every stripe has a batch.
 */
public final class CompactFeed implements RecordFeed {

    /** Records per batch. */
    static final int BATCH = 128;

    /** Longs per record: high fingerprint; low fingerprint and segment; order; offset, length and flags. */
    static final int WORDS = 4;

    private final CompactFiller filler;
    private final SupersededListener losses;
    private final long[][] batches = new long[1 << SlotTable.STRIPE_BITS][];
    private final int[] counts = new int[1 << SlotTable.STRIPE_BITS];
    private final Location superseded = new Location();

    CompactFeed(CompactFiller filler, SupersededListener losses) {
        this.filler = filler;
        this.losses = losses;
    }

    @Override
    public void offer(
            long high,
            int low,
            Key key,
            long sequence,
            boolean tombstone,
            int segment,
            int offset,
            int length,
            int flags) {
        offer(high, low, sequence, tombstone, segment, offset, length, flags);
    }

    /** Like {@link RecordFeed#offer}, but without the key, which this keydir does not need. */
    public void offer(
            long high, int low, long sequence, boolean tombstone, int segment, int offset, int length, int flags) {
        long order = RecordOrder.of(sequence, tombstone);
        long packed = Location.pack(offset, length, flags);
        int stripe = CompactKeydir.stripeOf(high);
        long[] batch = batches[stripe];
        if (batch == null) {
            batch = new long[BATCH * WORDS];
            batches[stripe] = batch;
        }
        int at = counts[stripe] * WORDS;
        batch[at] = CompactKeydir.nonZero(high);
        batch[at + 1] = (long) low << Integer.SIZE | Integer.toUnsignedLong(segment);
        batch[at + 2] = order;
        batch[at + 3] = packed;
        if (++counts[stripe] == BATCH) {
            flushStripe(stripe);
        }
    }

    @Override
    public void flush() {
        for (int stripe = 0; stripe < counts.length; stripe++) {
            flushStripe(stripe);
        }
    }

    private void flushStripe(int stripe) {
        long[] batch = batches[stripe];
        if (batch != null && counts[stripe] > 0) {
            int count = counts[stripe];
            counts[stripe] = 0;
            filler.stripe(stripe).offerAll(batch, count, superseded, losses);
        }
    }
}
