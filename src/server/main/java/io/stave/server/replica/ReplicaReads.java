package io.stave.server.replica;

import io.stave.CheckpointReport;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreHealth;
import io.stave.engine.spi.NonBlockingReads;
import io.stave.engine.spi.SelectiveCheckpoints;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Command;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The read and cleanup operations of a {@link Replica}. Thread-safe. */
abstract class ReplicaReads {

    private static final QuotaUsage UNLIMITED = new QuotaUsage(new QuotaShares(Map.of()));

    private static final ColdReadPool COLD_READS = ColdReadPool.SHARED;

    final TransactionLog log;
    final ChunkedValues longValues;

    /** Write-locked to commit a batch, and read-locked for a consistent read of several keys. */
    final ReadWriteLock batches = new ReentrantReadWriteLock();

    /** The slots outside which the store is known to hold no keys, or null if unknown. */
    private volatile @Nullable Slots cleaned;

    private volatile String cleanupMark = "";

    ReplicaReads(TransactionLog log, Executor workers) {
        this.log = log;
        this.longValues = new ChunkedValues(this::store, log, workers);
    }

    /** The current store, which may be replaced later. */
    abstract Stave store();

    /** {@return the applied position and the owned slots} */
    public abstract ReplicaState state();

    /** Called after opening the store, which may still hold keys that have moved away. */
    void opened() {
        cleaned = slots().equals(Slots.ALL) ? slots() : null;
    }

    /** {@return the slots that this replica owns} */
    public Slots slots() {
        return state().slots();
    }

    /** {@return the log time of the last applied entry, in milliseconds} */
    public long time() {
        return state().time();
    }

    /**
     * {@return the hand-off for a write accepted without a leader, with this replica's log position} If the key has
     * moved to another shard, the position is that of the split. Without the split's record, all writes of the key
     * count as unseen.
     */
    public HandOff handOff(Command write, long taken) {
        ReplicaState known = state();
        if (slots().has(write.key())) {
            return new HandOff(write, taken, known.time(), known.version());
        }
        for (ChildShard child : children()) {
            if (child.slots().has(write.key())) {
                return new HandOff(write, taken, child.time(), child.version());
            }
        }
        return new HandOff(write, taken, known.time() - HandOff.DELETE_RETENTION_MILLIS / 2, 0);
    }

    static ServiceException moved() {
        return new ServiceException(Reason.MOVED, "these keys have moved to another shard; nothing was done");
    }

    /** Call after reading, since moved keys are deleted only after the slots have changed. */
    private void require(boolean isHere) {
        if (!isHere) {
            throw moved();
        }
    }

    /** Throws unless the replica owns exactly these slots. */
    void requireSlots(Slots wanted) {
        require(slots().equals(wanted));
    }

    private <T extends @Nullable Object> T read(Supplier<T> read) {
        try {
            return read.get();
        } catch (RuntimeException | OutOfMemoryError e) {
            throw ServiceException.refusal(e);
        }
    }

    /** {@return the child shards whose replicas may still have to be created from this data} */
    public List<ChildShard> children() {
        return read(() -> children(store()));
    }

    static List<ChildShard> children(Stave store) {
        byte[] prefix = NamespacedKey.clusterRecord(ChildShard.PREFIX).stored();
        List<ChildShard> all = new ArrayList<>();
        try (Range.Cursor<Entry> records = store.prefix(prefix).entries()) {
            while (records.hasNext()) {
                Entry record = records.next();
                String group = new String(
                        record.key(), prefix.length, record.key().length - prefix.length, StandardCharsets.US_ASCII);
                all.add(ChildShard.decode(
                        Integer.parseInt(group), ValueCodec.decode(ByteBuffer.wrap(record.value()), record.version())));
            }
        }
        return all;
    }

    /**
     * {@return the next batch of absolute expiry corrections, at a given log time}
     *
     * @param after {@link WallClockExpiry#beginning}, or the previous {@link WallClockExpiry.Corrections#last}
     */
    public WallClockExpiry.Corrections correct(long ofLog, byte[] after) {
        return read(() -> {
            WallClockExpiry.Corrections next = WallClockExpiry.next(store(), after, state().times(ofLog));
            return new WallClockExpiry.Corrections(
                    next.changes().stream().filter(slots()::has).toList(), next.last());
        });
    }

    /** {@return the corrections for the records written by {@link WallClockExpiry#remember}} */
    public List<ServiceTransaction> correct(long ofLog, ServiceTransaction remembered) {
        return read(() -> WallClockExpiry.corrections(store(), remembered, state().times(ofLog)));
    }

    /** {@return the local value of a key, or null} */
    public @Nullable Value get(NamespacedKey key) {
        return read(() -> owned(key, ApplyBatch.read(store(), key)));
    }

    private @Nullable Value owned(NamespacedKey key, @Nullable Value value) {
        require(slots().has(key));
        return value == null ? null : value.ahead(state().behind());
    }

    /** {@return the value that a key has locally at the time of the call} Leaves a disk read to another thread. */
    public CompletableFuture<@Nullable Value> getAsync(NamespacedKey key) {
        try {
            CompletableFuture<@Nullable Value> cold = store() instanceof NonBlockingReads.Source source
                    ? source.nonBlocking().readIfCold(key.stored(), COLD_READS, COLD_READS)
                    : null;
            if (cold == null) {
                return CompletableFuture.completedFuture(get(key));
            }
            return cold.handle((value, failure) -> {
                if (failure != null) {
                    throw ServiceException.refusal(failure);
                }
                return owned(key, value);
            });
        } catch (RuntimeException | OutOfMemoryError e) {
            return CompletableFuture.failedFuture(ServiceException.refusal(e));
        }
    }

    /**
     * Executes a transaction once the records of its gets are in the page cache: usually at once, otherwise on the
     * thread that loaded them.
     */
    public CompletableFuture<Outcome> whenCached(
            ServiceTransaction transaction, Function<ServiceTransaction, CompletableFuture<Outcome>> execute) {
        List<byte[]> keys = keysOfGets(transaction);
        CompletableFuture<?> load = !keys.isEmpty() && store() instanceof NonBlockingReads.Source source
                ? source.nonBlocking().loadIfCold(keys, COLD_READS)
                : null;
        return load == null
                ? execute.apply(transaction)
                : load.handle((unused, failure) -> transaction).thenCompose(execute);
    }

    private static List<byte[]> keysOfGets(ServiceTransaction transaction) {
        List<byte[]> keys = new ArrayList<>();
        for (Command command : transaction.commands()) {
            if (command instanceof Command.Get) {
                keys.add(command.key().stored());
            }
        }
        return keys;
    }

    /**
     * Executes a {@linkplain ServiceTransaction#onlyReads read-only} transaction on a consistent view of the local
     * data.
     *
     * @param now the log time to use for expiry, if it is later than the last entry
     */
    public Outcome get(ServiceTransaction reads, long now) {
        return read(() -> {
            if (reads.commands().size() > 1) {
                store().prefetch(keysOfGets(reads)); // outside the lock, so that writers do not wait for the disk
            }
            COLD_READS.beforeTransaction(reads.commands().size());
            batches.readLock().lock();
            try {
                long later = Math.max(time(), now);
                Outcome outcome =
                        new LocalApplyBatch(store(), UNLIMITED, later, 0).apply(reads.at(state().times(later)));
                require(slots().has(reads));
                return outcome.ahead(state().behind(), reads.commands());
            } finally {
                batches.readLock().unlock();
            }
        });
    }

    /**
     * Lists keys like {@link KeyValueService#list}.
     *
     * @param wanted the slots that the caller expects this replica to own; the call fails otherwise
     */
    public Page list(
            Slots wanted, Namespace namespace, byte[] prefix, byte @Nullable [] after, int limit, boolean values) {
        return read(
                wanted,
                () -> KeyScans.page(store(), wanted, namespace, prefix, after, limit, values)
                        .ahead(state().behind()));
    }

    final <T> T read(Slots wanted, Supplier<T> read) {
        return read(() -> {
            require(slots().equals(wanted));
            T found = read.get();
            require(slots().equals(wanted));
            return found;
        });
    }

    /** Whether the store is known to hold no keys outside these slots. */
    final boolean holdsOnly(Slots wanted) {
        return wanted.equals(cleaned);
    }

    /** Lists namespaces like {@link KeyValueService#namespaces}, if the replica owns the expected slots. */
    public List<Namespace> namespaces(Slots wanted) {
        return read(wanted, () -> KeyScans.namespaces(store(), wanted));
    }

    /**
     * Deletes keys through the log like {@link KeyValueService#clear}, if the replica owns the expected slots. Blocks.
     */
    public long clear(Slots wanted, Namespace namespace) {
        require(slots().equals(wanted));
        return KeyScans.clear(store(), wanted, namespace, log);
    }

    /**
     * Reads part of a chunked value on the calling thread. Workers must use this: waiting for {@link Download#read},
     * which needs another worker, could deadlock the pool.
     */
    public byte[] readChunk(Value value, long position, int length) {
        return read(() -> longValues.read(value, position, length));
    }

    /** Opens a chunked value, like {@link KeyValueService#open}. */
    public Download open(Value value) {
        return longValues.open(value);
    }

    /**
     * Deletes the local keys of slots that have moved away, unless a child shard may still need them. This may take a
     * while.
     *
     * @param pause called after each batch
     */
    public void deleteForeign(Runnable pause) {
        Slots own = slots();
        if (own.equals(cleaned) || !children().isEmpty()) {
            return;
        }
        read(() -> {
            Stave store = store();
            KeyScans.deleteOutside(store, own, pause);
            longValues.deleteOutside(own);
            store.sync(); // The log cannot replay these deletes.
            cleanupMark = mark(store, own);
            return null;
        });
        cleaned = own;
    }

    /** {@return a description of the last completed {@link #deleteForeign}, or an empty string} */
    public String cleanupMark() {
        return cleanupMark;
    }

    /** Accepts a {@link #cleanupMark} from before a restart, unless a snapshot or a split has outdated it. */
    public void restoreCleanup(String mark) {
        Slots own = slots();
        if (mark.equals(mark(store(), own))) {
            cleaned = own;
        }
    }

    private static String mark(Stave store, Slots slots) {
        return store.changes(new byte[0]).storeId() + " " + slots;
    }

    /**
     * Frees chunks that have been neither used nor extended since the last call. Call on one node, every few minutes.
     */
    public void collect() {
        longValues.collect();
    }

    /** See {@link SelectiveCheckpoints#prepareCheckpoint}. */
    public boolean prepareCheckpoint() {
        return read(() -> ((SelectiveCheckpoints) store()).prepareCheckpoint());
    }

    /** See {@link SelectiveCheckpoints#recheck}. */
    public void recheck(String file) {
        read(() -> {
            ((SelectiveCheckpoints) store()).recheck(file);
            return null;
        });
    }

    /** Takes a checkpoint like {@link Stave#checkpoint}, in a dedicated directory. */
    public CheckpointReport checkpoint(Path into) {
        return read(() -> RollingCheckpoint.take(store(), into));
    }

    /** Takes a checkpoint like {@link SelectiveCheckpoints#checkpoint}. */
    public void checkpoint(Path into, Predicate<Path> verify) {
        read(() -> {
            ((SelectiveCheckpoints) store()).checkpoint(into, verify);
            return null;
        });
    }

    /** {@return a snapshot of the data, which the caller must close} */
    public Snapshot snapshot() {
        return read(() -> store().snapshot());
    }

    /** {@return the {@linkplain ReplicaDigest#of digest} of the current data} */
    public String digest() {
        try (Snapshot snapshot = snapshot()) {
            return ReplicaDigest.of(snapshot, bytes -> {});
        }
    }

    public StoreHealth health() {
        return store().health();
    }

    /** Never waits for the keydir, since event loops call it. */
    public Stats stats() {
        return read(() -> store().peekStats());
    }
}
