package io.stave;

/**
 * Collects the writes of one {@link TypedMap} bulk operation. If the store syncs every write, they share a single fsync
 * in {@link #close}, even when the operation fails partway. Not thread-safe.
 */
final class BulkWrite implements AutoCloseable {

    /**
     * Puts are batched up to this size. Longer values are written individually because they may have to become blobs.
     */
    private static final int BATCH_BYTES = 64 * 1024;

    private static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);

    private final Stave store;
    private final boolean defersSync;
    private final WriteOptions options;
    private final Batch puts = new Batch();
    private boolean changed;

    BulkWrite(Stave store) {
        this.store = store;
        this.defersSync = store.durability().isSync();
        this.options = defersSync ? UNSYNCED : WriteOptions.defaults();
    }

    /** Queues a put, which is applied no later than {@link #close}. */
    void put(byte[] key, byte[] value) {
        if (puts.bytes() + value.length >= BATCH_BYTES) {
            flush();
        }
        if (value.length >= BATCH_BYTES) {
            wrote(store.put(key, value, options));
        } else {
            puts.put(key, value);
        }
    }

    /** Replaces a value immediately if it still has this version, and returns whether it did. */
    boolean replace(byte[] key, long version, byte[] value) {
        return wrote(store.compareAndSet(key, version, value, options));
    }

    /** Deletes a key immediately. */
    void delete(byte[] key) {
        wrote(store.delete(key, options));
    }

    /** Deletes a key immediately if it still has this version, and returns whether it did. */
    boolean delete(byte[] key, long version) {
        return wrote(store.delete(key, version, options));
    }

    /** Returns whether anything has been written so far. */
    boolean changed() {
        return changed;
    }

    private boolean wrote(long version) {
        changed |= version != Stave.NO_VERSION;
        return version != Stave.NO_VERSION;
    }

    private void flush() {
        try {
            wrote(store.apply(puts, options).firstVersion());
        } finally {
            puts.clear();
        }
    }

    @Override
    public void close() {
        try {
            if (!puts.isEmpty()) {
                flush();
            }
        } finally {
            if (changed && defersSync) {
                store.sync();
            }
        }
    }
}
