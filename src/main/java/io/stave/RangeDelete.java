package io.stave;

import org.jspecify.annotations.Nullable;

/** Implements {@link Stave#deleteRange(byte[], byte[], WriteOptions)} as a series of batches, and a drop as one. */
final class RangeDelete {

    /** Size of each batch, small enough that other writers are barely delayed. */
    private static final int BATCH_BYTES = 64 * 1024;

    private static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);

    private RangeDelete() {}

    /** Returns the number of keys deleted. Only the last batch is synced, which also makes the earlier ones durable. */
    static long run(Stave store, Range range, WriteOptions options) {
        long deleted = 0;
        Batch batch = new Batch();
        try (Range.Cursor<byte[]> keys = range.keys()) {
            for (byte[] key = next(keys); key != null; key = next(keys)) {
                if (batch.bytes() >= BATCH_BYTES) {
                    store.apply(batch, UNSYNCED);
                    batch.clear();
                }
                batch.delete(key);
                deleted++;
            }
        }
        store.apply(batch, withoutExpiry(options));
        return deleted;
    }

    static long drop(Stave store, byte @Nullable [] from, byte @Nullable [] to, WriteOptions options) {
        BatchResult result = store.apply(new Batch().dropRange(from, to), withoutExpiry(options));
        return result.count() == 0 ? Stave.NO_VERSION : result.version(0);
    }

    /** Deletes ignore an expiry, and batches reject one. */
    private static WriteOptions withoutExpiry(WriteOptions options) {
        Durability durability = options.durability();
        return durability == null
                ? WriteOptions.defaults()
                : WriteOptions.defaults().durability(durability);
    }

    /** A corrupt value is deleted like any other, provided its key is known. */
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
