package io.stave.engine.keydir;

/**
 * Loads records into a {@link CompactKeydir} when a store is opened. During the load, each slot takes 8 extra bytes for
 * its record's sequence, which decides between records of the same key.
 */
public final class CompactFiller implements KeydirFiller<CompactKeydir> {

    private final CompactKeydir keydir;
    private final Stripe[] stripes;

    // Guarded by this.
    private boolean finished;

    /** Creates an empty filler. The table allocator must outlive the keydir. */
    public CompactFiller(TableMemory memory) {

        stripes = CompactKeydir.create(memory, true);
        keydir = new CompactKeydir(stripes);
    }

    @Override
    public CompactFeed feed(RecordFeed.SupersededListener losses) {
        return new CompactFeed(this, losses);
    }

    @Override
    public void expect(long keys) {
        int slots = TableSizing.withHeadroom((int) Math.min(keys / stripes.length, TableSizing.MAX_SLOTS / 2));
        for (Stripe stripe : stripes) {
            stripe.expect(slots);
        }
    }

    Stripe stripe(int index) {
        return stripes[index];
    }

    @Override
    public synchronized CompactKeydir finish(Runnable checkCancelled) {
        if (finished) {
            throw new IllegalStateException("the filler has finished");
        }
        for (Stripe stripe : stripes) {
            checkCancelled.run();
            stripe.finishFilling();
        }
        finished = true;
        return keydir;
    }

    @Override
    public CompactKeydir keydir() {
        return keydir;
    }

    @Override
    public void lookUp(long high, int low, Key key, NewestRecord newest) {
        stripes[CompactKeydir.stripeOf(high)].lookUp(CompactKeydir.nonZero(high), low, newest);
    }

    @Override
    public synchronized void close() {
        if (!finished) {
            finished = true;
            keydir.close();
        }
    }
}
