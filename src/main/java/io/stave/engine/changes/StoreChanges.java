package io.stave.engine.changes;

import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.manifest.History;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadPath;
import io.stave.engine.spi.WriterHistory;
import java.util.List;
import java.util.Objects;

/** The implementation of {@link Changes} for an open store. */
public final class StoreChanges implements Changes, WriterHistory {

    private final Store store;
    private final byte[] prefix;
    private final boolean values;

    /** A feed without deletes needs no tombstone retention and never loses changes. */
    private final boolean deletes;

    /** The components shared by all cursors of a store. */
    public record Store(
            StoreId id,
            ChangeSource source,
            ReadPath reads,
            KeyHash hash,
            BlobFiles blobs,
            ExpiryClock clock,
            EventDispatcher events) {}

    private StoreChanges(Store store, byte[] prefix, boolean values, boolean deletes) {
        this.store = store;
        this.prefix = prefix;
        this.values = values;
        this.deletes = deletes;
    }

    /** Returns the feed for keys that begin with {@code prefix}. */
    public static StoreChanges of(Store store, byte[] prefix) {
        store.reads.ensureOpen();
        return new StoreChanges(store, prefix.clone(), true, true);
    }

    /** Returns the token of a consumer that has the state of a version, and retains the deletes that it will need. */
    public static String tokenAt(Store store, long version) {
        StoreChanges changes = of(store, new byte[0]);
        changes.follow();
        return changes.start(version).encode();
    }

    @Override
    public String storeId() {
        return store.id.toString();
    }

    @Override
    public long currentWriter() {
        return writer(1);
    }

    @Override
    public long previousWriter() {
        return writer(2);
    }

    private long writer(int fromEnd) {
        List<History.Epoch> epochs = store.source.history().epochs();
        return epochs.size() < fromEnd ? 0 : epochs.get(epochs.size() - fromEnd).id();
    }

    @Override
    public Changes keysOnly() {
        return new StoreChanges(store, prefix, false, deletes);
    }

    @Override
    public Changes putsOnly() {
        return new StoreChanges(store, prefix, values, false);
    }

    @Override
    public long since() {
        StackGuard.ensureRoom();
        store.reads.ensureOpen();
        return completeFrom();
    }

    @Override
    public Cursor after(long version) {
        StackGuard.ensureRoom();
        if (version < 0) {
            throw new IllegalArgumentException("version must not be negative: " + version);
        }
        store.reads.ensureOpen();
        follow();
        if (version > 0) {
            checkComplete(version);
        }
        if (version > store.source.newest()) {
            throw new ChangesLostException(
                    version, "this store has not reached that version, so it is from another store");
        }
        if (version > store.source.visible()) {
            store.source.sync(); // the caller's next read must find the writes that the cursor skips
        }
        return cursor(start(version), ChangeSearch.MAX_WINDOW);
    }

    /** Returns the state of a consumer that has all changes up to a version. */
    ResumeToken start(long version) {
        long baseline = version == 0 ? completeFrom() : 0;
        // A read-only store may lag behind the version, and then does not know its epoch yet.
        long witness = Math.min(Math.max(version, baseline), store.source.visible());
        return new ResumeToken(store.id, store.source.history().idAt(witness), witness, version, version, baseline);
    }

    @Override
    public Cursor resume(String token) {
        StackGuard.ensureRoom();
        ResumeToken start = ResumeToken.decode(Objects.requireNonNull(token, "token"));
        store.reads.ensureOpen();
        if (!start.store().equals(store.id)) {
            throw new ChangesLostException(start.position(), "the token is from another store, " + start.store());
        }
        awaitVisible(start.witness());
        checkSameHistory(store.source, start.witness(), start.epoch());
        follow();
        checkComplete(Math.max(start.position(), start.baseline()));
        return cursor(start, ChangeSearch.MAX_WINDOW);
    }

    ChangeCursor cursor(ResumeToken start, int maxWindow) {
        ChangeSearch search = new ChangeSearch(store.reads, prefix, !values, maxWindow);
        return new ChangeCursor(this, store, values, deletes, search, start);
    }

    /** Makes merges retain the tombstones that this feed needs. */
    void follow() {
        if (deletes) {
            store.source.follow();
        }
    }

    private long completeFrom() {
        return deletes ? store.source.from() : 0;
    }

    /** Only a wait that ran to its timeout shows that the version does not exist, so an interrupt restarts it (I13). */
    private void awaitVisible(long version) {
        boolean interrupted = false;
        try {
            while (!store.source.eventually(() -> store.source.visible() >= version)) {
                if (!Thread.interrupted()) {
                    throw otherHistory(version);
                }
                interrupted = true;
            }
        } finally {
            Interrupts.restore(interrupted);
        }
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
                "that version is from another history of this store. It was repaired or rolled back to an older copy, a"
                        + " crash lost writes that were not synced, or it has been reopened for writing over "
                        + History.MAX_EPOCHS + " times or by an older release");
    }

    /** Throws if changes after this version may be missing from the states returned so far. */
    void checkComplete(long version) {
        long from = completeFrom();
        if (version < from) {
            throw new ChangesLostException(
                    version,
                    "the feed is complete from version " + from
                            + " on; a merge, a drop or a repair has removed older deletes");
        }
    }
}
