package io.stave;

import org.jspecify.annotations.Nullable;

/** Deletes the keys of a range in batches, as {@link Stave#deleteRange(byte[], byte[], WriteOptions)} says. */
final class RangeDelete {

    /** So many bytes of deletes make one batch: writers of other keys hardly notice. */
    private static final int BYTES_TOGETHER = 64 * 1024;

    private static final WriteOptions UNFORCED = WriteOptions.defaults().durability(Durability.OS);

    private RangeDelete() {}

    /** Returns how many keys there were. The last batch alone is forced, which makes those before it durable too. */
    static long run(Stave store, Range range, WriteOptions options) {
        Durability durability = options.durability();
        WriteOptions last = durability == null
                ? WriteOptions.defaults()
                : WriteOptions.defaults().durability(durability);
        long deleted = 0;
        Batch batch = new Batch();
        try (Range.Cursor<byte[]> keys = range.keys()) {
            for (byte[] key = next(keys); key != null; key = next(keys)) {
                if (batch.bytes() >= BYTES_TOGETHER) {
                    store.apply(batch, UNFORCED);
                    batch.clear();
                }
                batch.delete(key);
                deleted++;
            }
        }
        store.apply(batch, last);
        return deleted;
    }

    /** A damaged value is deleted like any other, if its key is known. */
    private static byte @Nullable [] next(Range.Cursor<byte[]> keys) {
        try {
            return keys.hasNext() ? keys.next() : null;
        } catch (CorruptionException e) {
            byte[] key = keys.skipDamage();
            if (key == null) {
                throw e;
            }
            return key;
        }
    }
}
