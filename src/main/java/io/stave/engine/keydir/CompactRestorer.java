package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * Makes a compact keydir from the tables of an earlier one.
 *
 * @since 0.1
 */
public final class CompactRestorer implements KeydirRestorer<CompactKeydir> {

    /** Tables from this length on are used where they lie. For shorter ones a mapping costs more than the copy. */
    static final int LEAST_IN_PLACE = 8 * TableShape.PAGE;

    private final TableMemory memory;
    private final Stripe[] stripes;

    // Guarded by this.
    private boolean finished;

    /**
     * Creates a restorer without tables.
     *
     * @param memory for the tables; must outlive the keydir
     */
    public CompactRestorer(TableMemory memory) {
        this.memory = memory;
        stripes = CompactKeydir.create(memory, false);
    }

    @Override
    public ByteBuffer part(int stripe, PartImage part) {
        TableImage image = possible(part);
        return image.slots() == 0
                ? ByteBuffer.allocate(0)
                : stripes[stripe].restore(Table.restored(image, memory), image.keys());
    }

    @Override
    public boolean usesInPlace(PartImage image) {
        return image.bytes() >= LEAST_IN_PLACE;
    }

    @Override
    public void use(int stripe, PartImage part, ByteBuffer bytes, int checksum, Runnable free) {
        TableImage image = possible(part);
        stripes[stripe].restore(Table.inPlace(image, memory.adopt(bytes, free), checksum), image.keys());
    }

    private static TableImage possible(PartImage part) {
        if (part instanceof TableImage image && image.possible()) {
            return image;
        }
        throw new IllegalArgumentException("no table of a keydir is like " + part);
    }

    @Override
    public synchronized CompactKeydir finish() {
        if (finished) {
            throw new IllegalStateException("the restorer has finished");
        }
        finished = true;
        return new CompactKeydir(stripes);
    }

    @Override
    public synchronized void close() {
        if (!finished) {
            finished = true;
            for (Stripe stripe : stripes) {
                stripe.close();
            }
        }
    }
}
