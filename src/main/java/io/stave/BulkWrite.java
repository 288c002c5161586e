package io.stave;

/**
 * The writes of one bulk method of a {@link TypedMap}. Where each would wait for an fsync, they share one in
 * {@link #close}, also if the method fails half-way. Not thread-safe.
 */
final class BulkWrite implements AutoCloseable {

    /** Puts are collected up to this size. Longer values are written alone, because they may have to become blobs. */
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

    /** Sets a value, by {@link #close} at the latest. */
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

    /** Replaces a value now, if it still has this version; returns whether it did. */
    boolean replace(byte[] key, long version, byte[] value) {
        return wrote(store.compareAndSet(key, version, value, options));
    }

    /** Removes a key now. */
    void delete(byte[] key) {
        wrote(store.delete(key, options));
    }

    /** Removes a key now, if it still has this version; returns whether it did. */
    boolean delete(byte[] key, long version) {
        return wrote(store.delete(key, version, options));
    }

    /** Whether anything was written so far. */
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
