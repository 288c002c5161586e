package io.stave.engine.changes;

import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.manifest.History;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadPath;
import java.util.Objects;

/** The implementation of {@link Changes} for an open store. */
public final class StoreChanges implements Changes {

    private final Store store;
    private final byte[] prefix;
    private final boolean values;

    /** The components shared by all cursors of a store. */
    public record Store(
            StoreId id,
            ChangeSource source,
            ReadPath reads,
            KeyHash hash,
            BlobFiles blobs,
            ExpiryClock clock,
            EventDispatcher events) {}

    private StoreChanges(Store store, byte[] prefix, boolean values) {
        this.store = store;
        this.prefix = prefix;
        this.values = values;
    }

    /** Returns the feed for keys that begin with {@code prefix}. */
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
        Store puts = new Store(
                store.id, new PutSource(store.source), store.reads, store.hash, store.blobs, store.clock, store.events);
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
            throw new IllegalArgumentException("version must not be negative: " + version);
        }
        store.reads.ensureOpen();
        store.source.follow();
        if (version > 0) {
            checkComplete(store.source, version);
        }
        if (version > store.source.newest()) {
            throw new ChangesLostException(
                    version, "this store has not reached that version, so it is from another store");
        }
        return new ChangeCursor(store, prefix, values, start(store, version), ChangeSearch.MAX_WINDOW);
    }

    /** Returns the state of a consumer that has all changes up to a version. */
    static ResumeToken start(Store store, long version) {
        long baseline = version == 0 ? store.source.from() : 0;
        // A read-only store may lag behind the version, and then does not know its epoch yet.
        long witness = Math.min(Math.max(version, baseline), store.source.visible());
        return new ResumeToken(store.id, store.source.history().idAt(witness), witness, version, version, baseline);
    }

    @Override
    public Cursor resume(String token) {
        ResumeToken start = ResumeToken.decode(Objects.requireNonNull(token, "token"));
        store.reads.ensureOpen();
        if (!start.store().equals(store.id)) {
            throw new ChangesLostException(start.position(), "the token is from another store, " + start.store());
        }
        if (!store.source.eventually(() -> store.source.visible() >= start.witness())) {
            throw otherHistory(start.witness());
        }
        checkSameHistory(store.source, start.witness(), start.epoch());
        store.source.follow();
        checkComplete(store.source, Math.max(start.position(), start.baseline()));
        return new ChangeCursor(store, prefix, values, start, ChangeSearch.MAX_WINDOW);
    }

    /** Throws unless this version was written in this epoch. */
    static void checkSameHistory(ChangeSource source, long version, long epoch) {
        if (source.history().idAt(version) != epoch) {
            throw otherHistory(version);
        }
    }

    private static ChangesLostException otherHistory(long version) {
        return new ChangesLostException(
                version,
                "that version is from another history of this store. Its directory was rolled back to an older copy, a"
                        + " crash lost writes that were not synced, or it has been reopened for writing over "
                        + History.MAX_EPOCHS + " times or by an older release");
    }

    /** Throws if changes after this version may be missing from the states returned so far. */
    static void checkComplete(ChangeSource source, long version) {
        long from = source.from();
        if (version < from) {
            throw new ChangesLostException(
                    version, "the feed is complete from version " + from + " on; merges have dropped older deletes");
        }
    }
}
