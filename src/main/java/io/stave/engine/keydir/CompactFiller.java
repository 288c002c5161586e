package io.stave.engine.keydir;

/**
 * Loads records into a {@link CompactKeydir} when a store is opened. During the load, each slot takes 8 extra bytes for
 * its record's sequence, which decides between records of the same key.
 */
public final class CompactFiller implements KeydirFiller<CompactKeydir> {

    private final CompactKeydir keydir;
    private final StripeFiller[] stripes = new StripeFiller[CompactKeydir.stripes()];

    private volatile boolean finished;

    /** Creates an empty filler. The table allocator must outlive the keydir. */
    public CompactFiller(TableMemory memory) {

        keydir = new CompactKeydir(memory);
        for (int i = 0; i < stripes.length; i++) {
            stripes[i] = keydir.stripe(i).startFilling();
        }
    }

    @Override
    public CompactFeed feed(RecordFeed.SupersededListener losses) {
        return new CompactFeed(this, losses);
    }

    @Override
    public void expect(long keys) {
        for (StripeFiller stripe : stripes) {
            stripe.expect(keys / stripes.length);
        }
    }

    public StripeFiller stripe(int index) {
        return stripes[index];
    }

    @Override
    public CompactKeydir finish() {
        if (finished) {
            throw new IllegalStateException("the filler has finished");
        }
        for (StripeFiller stripe : stripes) {
            stripe.finish();
        }
        finished = true;
        return keydir;
    }

    @Override
    public CompactKeydir keydir() {
        return keydir;
    }

    @Override
    public void close() {
        if (!finished) {
            finished = true;
            keydir.close();
        }
    }
}
