package io.stave.engine.keydir;

/**
 * Collects the records of one thread by stripe, and hands them to a {@link CompactFiller} in batches.
 *
 * <p>Offered one by one, each record of a large store would cost a wait for memory: neither its slot nor the page of
 * that is in any cache. A batch goes to one stripe, a 256th of all tables. There all of its slots are first read
 * without using the results, so that the processor fetches many at a time, and then found in the cache.
 *
 * <p>Not thread-safe. Takes 1 MiB of heap when all stripes have a batch.
 *
 * @since 0.1
 */
public final class CompactFeed implements RecordFeed {

    /** Records of a batch. */
    static final int BATCH = 128;

    /** Longs of a record in a batch: high fingerprint; low fingerprint and segment; order; offset, length and flags. */
    static final int WORDS = 4;

    private final CompactFiller filler;
    private final Losses losses;
    private final long[][] waiting = new long[1 << Table.STRIPE_BITS][];
    private final int[] counts = new int[1 << Table.STRIPE_BITS];
    private final Location superseded = new Location();

    CompactFeed(CompactFiller filler, Losses losses) {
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

    /** As {@link RecordFeed#offer}, for one who has no key at hand: here the fingerprint is all that is asked for. */
    public void offer(
            long high, int low, long sequence, boolean tombstone, int segment, int offset, int length, int flags) {
        long order = RecordOrder.of(sequence, tombstone);
        long packed = Location.pack(offset, length, flags);
        int stripe = CompactKeydir.stripeOf(high);
        long[] batch = waiting[stripe];
        if (batch == null) {
            batch = new long[BATCH * WORDS];
            waiting[stripe] = batch;
        }
        int at = counts[stripe] * WORDS;
        batch[at] = CompactKeydir.nonZero(high);
        batch[at + 1] = (long) low << Integer.SIZE | Integer.toUnsignedLong(segment);
        batch[at + 2] = order;
        batch[at + 3] = packed;
        if (++counts[stripe] == BATCH) {
            handOver(stripe);
        }
    }

    @Override
    public void flush() {
        for (int stripe = 0; stripe < counts.length; stripe++) {
            handOver(stripe);
        }
    }

    private void handOver(int stripe) {
        long[] batch = waiting[stripe];
        if (batch != null) {
            int count = counts[stripe];
            counts[stripe] = 0;
            filler.stripe(stripe).offerAll(batch, count, superseded, losses);
        }
    }
}
