package io.stave.engine.changes;

import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadPath;
import io.stave.io.StoreId;
import io.stave.keydir.KeyHash;

/** The changes of an open store, as {@link Changes} says. */
public final class StoreChanges implements Changes {

    private final Store store;
    private final byte[] prefix;
    private final boolean values;

    /** What all cursors of a store need. */
    public record Store(
            StoreId id, ChangeSource source, ReadPath reads, KeyHash hash, BlobFiles blobs, EventDispatcher events) {}

    private StoreChanges(Store store, byte[] prefix, boolean values) {
        this.store = store;
        this.prefix = prefix;
        this.values = values;
    }

    /** The changes of keys that begin with {@code prefix}. */
    public static Changes of(Store store, byte[] prefix) {
        store.reads.ensureOpen();
        return new StoreChanges(store, prefix.clone(), true);
    }

    @Override
    public String storeId() {
        return store.id.toString();
    }

    @Override
    public Changes keysOnly() {
        return new StoreChanges(store, prefix, false);
    }

    @Override
    public Changes putsOnly() {
        Store puts =
                new Store(store.id, new PutSource(store.source), store.reads, store.hash, store.blobs, store.events);
        return new StoreChanges(puts, prefix, values);
    }

    @Override
    public long since() {
        store.reads.ensureOpen();
        return store.source.from();
    }

    @Override
    public Cursor after(long version) {
        if (version < 0) {
            throw new IllegalArgumentException("there is no version " + version);
        }
        store.reads.ensureOpen();
        store.source.follow();
        if (version > 0) {
            refuseUnlessComplete(store.source, version);
        }
        if (version > store.source.newest()) {
            throw new ChangesLostException(version, "this store has not come so far, so the version is of another one");
        }
        return new ChangeCursor(store, prefix, values, version, ChangeSearch.MOST);
    }

    /** Throws if changes behind this version may be missing in the moments that were returned before. */
    static void refuseUnlessComplete(ChangeSource source, long version) {
        long from = source.from();
        if (version < from) {
            throw new ChangesLostException(
                    version, "all are known from version " + from + " on, and merges have dropped older deletes");
        }
    }
}
