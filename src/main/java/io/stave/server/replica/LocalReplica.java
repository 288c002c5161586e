package io.stave.server.replica;

import io.stave.Change;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The data of a standalone server. There is no separate log: the store itself orders the writes, assigns their versions
 * and syncs them.
 *
 * <p>If the data comes from a cluster's backup, a fixed offset is added to the store's versions, so that clients never
 * see a version that the cluster had already used.
 */
public final class LocalReplica extends AbstractReplica {

    private final Supplier<Stave> opener;
    private volatile Stave store;

    /** The offset between client-visible versions and the store's; 0 unless the data came from a cluster. */
    private volatile long versionOffset;

    // Confined to the writing thread.
    private @Nullable LocalApplyBatch applyBatch;

    /** The version of the next record if the data came from a cluster; otherwise 0. */
    private long nextVersion;

    /**
     * Opens the store.
     *
     * @param opener opens the store, now and after a failure
     * @param log executes the writes that chunked values need
     * @param workers read chunked values
     * @param quotas the maximum size of keys and values, by namespace
     */
    public LocalReplica(Supplier<Stave> opener, TransactionLog log, Executor workers, Map<Namespace, Long> quotas) {
        super(log, workers, quotas, new BatchEncoder(Integer.MAX_VALUE));
        this.opener = opener;
        this.store = openStore();
    }

    private Stave openStore() {
        Stave opened = opener.get();
        try {
            long inherited = ReplicaState.of(opened).inherited();
            nextVersion = inherited == 0 ? 0 : inherited + opened.peekStats().lastVersion() + 1;
            versionOffset = inherited;
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
        return attach(opened);
    }

    @Override
    public Stave store() {
        return store;
    }

    @Override
    public ReplicaState state() {
        return ReplicaState.NONE;
    }

    /** {@return the version under which clients know a change of the store} */
    public long version(Change change) {
        if (versionOffset == 0) {
            return change.version();
        }
        Value value =
                change.deleted() ? null : get(NamespacedKey.ofStored(change.key())); // The cluster may have written it.
        return value == null ? versionOffset + change.version() : value.version();
    }

    /**
     * Applies a transaction in memory. Call within {@link #write}.
     *
     * @param now in epoch milliseconds; must not change until the next {@link #commit}
     */
    public Outcome apply(ServiceTransaction transaction, long now) {
        if (applyBatch == null) {
            applyBatch = new LocalApplyBatch(store, usage, now, nextVersion);
        }
        return applyBatch.apply(transaction.at(new ExpiryTimeBase(now, 0)));
    }

    /** Whether the pending batch is large enough to be committed. */
    public boolean isFull() {
        return applyBatch != null && applyBatch.isFull();
    }

    /** Writes the applied transactions to the store. */
    public void commit() {
        if (applyBatch != null && !applyBatch.isEmpty()) {
            int records = store(applyBatch, batch -> {});
            if (nextVersion != 0) {
                nextVersion += records;
            }
        }
        applyBatch = null;
    }

    /** Discards the applied transactions after {@link #commit} has failed. */
    public void giveUp() {
        if (applyBatch != null) {
            applyBatch.undo();
            applyBatch = null;
        }
    }

    /** Reopens a store that has failed, which is the only way to learn what is on disk. */
    public void reopen() {
        applyBatch = null;
        try {
            store.close();
        } catch (StaveException e) {
            // It is closed regardless.
        }
        store = openStore();
    }

    /** Implements {@link KeyValueService#requireRoom}. */
    public void requireRoom(NamespacedKey key, long length) {
        if (usage.isLimited()) {
            usage.requireRoom(key, ApplyBatch.read(store, key), length);
        }
    }

    /** Implements {@link KeyValueService#upload}. The chunks bypass the log. */
    public Upload upload(NamespacedKey key) {
        return new DirectUpload(key, log, longValues, store, usage);
    }
}
