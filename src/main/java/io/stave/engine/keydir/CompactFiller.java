package io.stave.engine.keydir;

/**
 * Fills a compact keydir.
 *
 * <p>While it loads, each slot has 8 more bytes for the sequence of its record.
 *
 * @since 0.1
 */
public final class CompactFiller implements KeydirFiller<CompactKeydir> {

    private final TableMemory memory;
    private final Stripe[] stripes;

    // Guarded by this.
    private boolean finished;

    /**
     * Creates a filler without records.
     *
     * @param memory for the tables; must outlive the keydir
     */
    public CompactFiller(TableMemory memory) {
        this.memory = memory;
        stripes = CompactKeydir.create(memory, true);
    }

    @Override
    public CompactFeed feed(RecordFeed.Losses losses) {
        return new CompactFeed(this, losses);
    }

    @Override
    public void expect(long keys) {
        int slots = TableShape.roomyFor((int) Math.min(keys / stripes.length, TableShape.MAX_SLOTS / 2));
        for (Stripe stripe : stripes) {
            stripe.expect(slots);
        }
    }

    Stripe stripe(int index) {
        return stripes[index];
    }

    /** Frees the sequences too. After an exception the filler cannot be used any more. */
    @Override
    public synchronized CompactKeydir finish() {
        if (finished) {
            throw new IllegalStateException("the filler has finished");
        }
        finished = true;
        Stripe[] loaded = CompactKeydir.create(memory, false);
        CompactKeydir keydir = new CompactKeydir(loaded);
        try {
            for (int i = 0; i < loaded.length; i++) {
                stripes[i].finishInto(loaded[i]);
            }
            return keydir;
        } catch (Throwable e) {
            closeStripes();
            keydir.close();
            throw e;
        }
    }

    @Override
    public synchronized void close() {
        if (!finished) {
            finished = true;
            closeStripes();
        }
    }

    private void closeStripes() {
        for (Stripe stripe : stripes) {
            stripe.close();
        }
    }
}
