package io.stave.server.replica;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.spi.WriterHistory;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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

    /** Holds the {@linkplain WriterHistory id of the writer} that maintains it (8 bytes) and a {@link StoredUsage}. */
    static final NamespacedKey USAGE = NamespacedKey.clusterRecord("usage");

    private final Supplier<Stave> opener;
    private volatile Stave store;

    /** The offset between client-visible versions and the store's; 0 unless the data came from a cluster. */
    private volatile long versionOffset;

    /** The store's last version when it was opened. */
    private volatile long openedAt;

    /** Whether the store may write tombstones by itself, which take versions, to finish a drop. */
    private volatile boolean hasDrops;

    // Guarded by the commit lock.
    private @Nullable LocalApplyBatch applyBatch;

    /** With an offset, the version of the next record; 0 if it has to be read from the store. */
    private long nextVersion;

    /** The usage that this open of the store has last written. */
    private @Nullable StoredUsage saved;

    /**
     * Opens the store.
     *
     * @param opener opens the store, now and after a failure
     * @param log executes the writes that chunked values need
     * @param workers read chunked values
     * @param quotas the maximum size of keys and values, by namespace
     */
    public LocalReplica(Supplier<Stave> opener, TransactionLog log, Executor workers, Map<Namespace, Long> quotas) {
        super(log, workers, new QuotaShares(quotas), new BatchEncoder(Integer.MAX_VALUE));
        this.opener = opener;
        this.store = openStore();
    }

    private Stave openStore() {
        Stave opened = opener.get();
        try {
            long inherited = ReplicaState.of(opened).inherited();
            Stats stats = opened.peekStats();
            openedAt = stats.lastVersion();
            hasDrops = stats.unfinishedDrops() > 0;
            versionOffset = inherited;

            saveUsage(attach(opened));
            return opened;
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private static WriterHistory writers(Stave store) {
        return (WriterHistory) store.changes(new byte[0]);
    }

    @Override
    @Nullable
    StoredUsage storedUsage(Stave opened) {
        Value record = ApplyBatch.read(opened, USAGE);
        return record == null || Value.number(record) != writers(opened).previousWriter()
                ? null
                : StoredUsage.decode(ByteBuffer.wrap(record.bytes()).position(Long.BYTES));
    }

    /** {@return the current usage, or null if there is nothing new to store} */
    private @Nullable StoredUsage unsavedUsage() {
        StoredUsage current = usage.isLimited() ? usage.toStored(List.of()) : null;
        return Objects.equals(current, saved) ? null : current;
    }

    private static byte[] encode(Stave store, StoredUsage usage) {
        byte[] counters = usage.encode();
        byte[] bytes = ByteBuffer.allocate(Long.BYTES + counters.length)
                .putLong(writers(store).currentWriter())
                .put(counters)
                .array();
        ByteBuffer record = ByteBuffer.allocate(ValueCodec.OVERHEAD + bytes.length);
        ValueCodec.encode(Value.of(bytes, null, 0, Value.NEVER, 0), 0, record);
        return Arrays.copyOf(record.array(), record.position());
    }

    private void saveUsage(Stave into) {
        synchronized (usage) {
            StoredUsage current = unsavedUsage();
            try {
                if (current != null) {
                    writeDirectly(() -> {
                        long unused = into.put(USAGE.stored(), encode(into, current));
                    });
                    saved = current;
                }
            } catch (StoreFullException | StoreIOException e) {
                // Retried every second. At worst, the next start counts again.
            }
        }
    }

    @Override
    public void recount() {
        super.recount();
        if (usage.isLimited()) {
            saveUsage(store);
        }
    }

    /**
     * Runs a write that bypasses the log. With an offset, a batch stores the versions that it expects from the store,
     * so no other write may take one meanwhile.
     */
    private void writeDirectly(Runnable write) {
        if (versionOffset == 0) {
            write.run();
            return;
        }
        synchronized (usage) {
            nextVersion = 0;
            write.run();
        }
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
        long assigned = versionOffset + change.version();
        if (versionOffset == 0 || change.deleted() || (change.version() > openedAt && !hasDrops)) {
            return assigned;
        }
        // A record from the cluster has its own version, and so has one that a tombstone has overtaken.
        Long stored = store.read(
                change.key(),
                (value, version) -> version == change.version()
                        ? ValueCodec.decode(value, version).version()
                        : assigned);
        return stored == null ? assigned : stored;
    }

    /**
     * Applies a transaction in memory. Call within {@link #write}.
     *
     * @param now in epoch milliseconds; must not change until the next {@link #commit}
     */
    public Outcome apply(ServiceTransaction transaction, long now) {
        if (applyBatch == null) {
            if (versionOffset != 0 && (nextVersion == 0 || hasDrops)) {
                nextVersion = versionOffset + store.peekStats().lastVersion() + 1;
            }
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
            int records = storeWithUsage(applyBatch);
            if (nextVersion != 0) {
                nextVersion += records;
            }
        }
        applyBatch = null;
    }

    private int storeWithUsage(LocalApplyBatch done) {
        StoredUsage current = unsavedUsage();
        if (current == null) {
            return store(done, batch -> {});
        }
        saved = null;
        try {
            int records = store(done, batch -> batch.put(USAGE.stored(), encode(store, current)));
            saved = current;
            return records;
        } catch (StoreFullException e) {
            if (done.writes().stream().anyMatch(write -> write.value != null)) {
                throw e;
            }
            // A full disk accepts only deletes, so the outdated usage is deleted with them.
            if (versionOffset != 0) {
                nextVersion = versionOffset + store.peekStats().lastVersion() + 1;
                done.startAt(nextVersion);
            }
            return store(done, batch -> batch.delete(USAGE.stored()));
        }
    }

    /** Deletes all keys of a namespace atomically, in a time that does not depend on their number. */
    public void drop(Namespace namespace) {
        // Without the stored usage, a crash before the next batch only costs a recount.
        Batch drop = new Batch().dropPrefix(namespace.prefix());
        if (usage.isLimited()) {
            drop.delete(USAGE.stored());
        }
        synchronized (usage) {
            hasDrops = true;
            saved = null;
            storeDrop(drop, namespace);
        }
    }

    /** Discards the applied transactions after {@link #commit} has failed. */
    public void giveUp() {
        nextVersion = 0; // The failed batch may have used up versions.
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
        synchronized (usage) {
            nextVersion = 0;
            saved = null;
            store = openStore();
        }
    }

    /** Implements {@link KeyValueService#requireRoom}. */
    public void requireRoom(NamespacedKey key, long length) {
        if (usage.isLimited()) {
            usage.requireRoom(key, ApplyBatch.read(store, key), length);
        }
    }

    /** Implements {@link KeyValueService#upload}. The chunks bypass the log. */
    public Upload upload(NamespacedKey key) {
        return new DirectUpload(key, log, longValues, store, usage, this::writeDirectly);
    }
}
