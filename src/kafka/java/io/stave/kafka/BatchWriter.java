package io.stave.kafka;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.WriteOptions;
import org.jspecify.annotations.Nullable;

/** Writes stored keys with their expiries, one at a time or in batches. Neither is atomic beyond one key. */
final class BatchWriter {

    /** Batches up to this size are not copied to temporary off-heap memory. */
    private static final int BATCH_BYTES = 128 * 1024;

    private final Stave stave;
    private final Layout layout;
    private final Batch batch = new Batch();

    BatchWriter(Stave stave, Layout layout) {
        this.stave = stave;
        this.layout = layout;
    }

    /** Sets the value of a key at once, or deletes it if the value is null. */
    static void write(Stave stave, Layout layout, byte[] key, byte @Nullable [] value) {
        if (value == null) {
            stave.delete(key);
        } else {
            stave.put(key, value, options(layout, key));
        }
    }

    /** As {@link #write}, in order, and at the latest in {@link #flush}. */
    void add(byte[] key, byte @Nullable [] value) {
        long length = (long) key.length + (value == null ? 0 : value.length);
        if (batch.bytes() + length > BATCH_BYTES) {
            flush();
        }
        if (length > BATCH_BYTES) {
            write(stave, layout, key, value);
        } else if (value == null) {
            batch.delete(key);
        } else {
            batch.put(key, value, options(layout, key));
        }
    }

    void flush() {
        stave.apply(batch);
        batch.clear();
    }

    private static WriteOptions options(Layout layout, byte[] key) {
        return layout.timed() ? StreamTime.expiry(layout.time(key)) : WriteOptions.defaults();
    }
}
