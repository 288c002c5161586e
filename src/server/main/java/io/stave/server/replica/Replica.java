package io.stave.server.replica;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreListener;
import io.stave.engine.spi.RetainingClock;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChildShard;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A node's copy of the data of one shard, built by applying the entries of its Raft log.
 *
 * <p>The applied index is stored in the same batch as the writes of the last entry, so a restart knows exactly where to
 * resume. The log has everything that the store may lose, so nothing is synced here.
 *
 * <p>Keys expire by the timestamps of the log entries, and thus between the same two entries on all replicas. For
 * readers, those times are converted to wall-clock times with a replicated offset ({@link ReplicaState#behind}).
 */
public final class Replica extends AbstractReplica {

    /** The buffer memory kept between batches. It is small because a node may have many, mostly idle, replicas. */
    private static final int RETAINED_BUFFER_BYTES = 256 << 10;

    /**
     * How long expired values are retained for a child shard's replicas. Without a limit, one node that is down would
     * fill its peers' disks. A later replica gets the data from the child's leader.
     */
    private static final long MAX_RETENTION_MILLIS = 600_000;

    private final Function<Options, Stave> directory;
    private final ReplicaChanges changes = new ReplicaChanges(this);

    private volatile Stave store;
    private volatile ReplicaState state = ReplicaState.NONE;

    /**
     * The time of the earliest {@link ChildShard}. The child's log continues from there and may extend an expiry, so a
     * replica created later needs every key that was live then.
     */
    private volatile long earliestSplitTime = Long.MAX_VALUE;

    private final InstantSource clock = new RetainingClock() {
        @Override
        public long retainsAfter() {
            return Math.max(earliestSplitTime, time() - MAX_RETENTION_MILLIS);
        }

        @Override
        public Instant instant() {
            return Instant.ofEpochMilli(time());
        }

        @Override
        public long millis() {
            return time();
        }
    };

    // The uncommitted batch. Confined to the apply thread.
    private @Nullable ReplicatedApplyBatch applyBatch;
    private ReplicaState next = ReplicaState.NONE;

    /**
     * Opens or creates a replica in a directory.
     *
     * @param log applies the commands that chunked values need
     * @param workers read chunked values
     */
    public Replica(Path directory, TransactionLog log, Executor workers) {
        this(directory, log, workers, StoreListener.NONE, Map.of());
    }

    /**
     * Opens a replica with a listener and quotas.
     *
     * @param listener receives the store's events
     * @param quotas the byte limits of namespaces, checked by {@link #checkQuota}
     */
    public Replica(
            Path directory, TransactionLog log, Executor workers, StoreListener listener, Map<Namespace, Long> quotas) {
        this(options -> Stave.open(directory, options.listener(listener)), log, workers, quotas);
    }

    /**
     * Opens a replica through a factory.
     *
     * @param directory opens the store, initially and after it was replaced
     */
    public Replica(
            Function<Options, Stave> directory, TransactionLog log, Executor workers, Map<Namespace, Long> quotas) {
        this(directory, log, workers, new QuotaShares(quotas));
    }

    /** Opens a replica that shares the quotas with other shards. */
    public Replica(Function<Options, Stave> directory, TransactionLog log, Executor workers, QuotaShares quotas) {
        super(log, workers, quotas, new BatchEncoder(RETAINED_BUFFER_BYTES));
        this.directory = directory;
        this.store = attach(open());
    }

    private Stave open() {
        state = ReplicaState.NONE;
        // A digest must finish at any write rate. Its undo log has at most one entry per key, like the keydir.
        Stave opened = directory.apply(Options.defaults()
                .snapshotBytes(Long.MAX_VALUE)
                .durability(Durability.OS)
                .clock(clock));
        try {
            ReplicaState found = ReplicaState.of(opened);
            if (found.index() == 0 && opened.stats().keys() > 0) {
                throw new ServiceException(
                        Reason.DAMAGED,
                        "the store does not belong to a replica, or a repair has dropped its position in the log; if the cluster has other nodes, remove this one, empty its directory, and let it join again; otherwise restore a backup");
            }
            earliestSplitTime = earliestSplit(opened);
            state = found;
            return opened;
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private static long earliestSplit(Stave store) {
        return children(store).stream().mapToLong(ChildShard::time).min().orElse(Long.MAX_VALUE);
    }

    @Override
    @Nullable
    StoredUsage storedUsage(Stave opened) {
        return ReplicaState.usage(opened);
    }

    @Override
    public Stave store() {
        return store;
    }

    @Override
    public ReplicaState state() {
        return state;
    }

    /** {@return the replica's change feed in a cluster} */
    public ReplicaChanges changes() {
        return changes;
    }

    /** {@return the index of the last committed entry in the store, or 0} */
    public long applied() {
        return state.index();
    }

    /**
     * Applies an entry in memory; {@link #commit} writes it to the store. Its index determines the version of its
     * writes. Around the clearing of a namespace, this commits the earlier entries itself.
     *
     * @param entry a transaction encoded by {@link TransactionCodec}
     * @return the outcome, to be reported only after the commit
     * @throws RuntimeException if this node cannot determine the outcome; it must stop applying and be reopened
     */
    public Attempt<Outcome> apply(long index, ByteBuffer entry) {
        TransactionCodec.Stamped stamped = TransactionCodec.decode(entry);
        ServiceTransaction transaction = stamped.transaction();
        boolean clears =
                transaction.commands().size() == 1 && transaction.commands().get(0) instanceof ClearCommand.Clear;
        if (clears || (applyBatch != null && applyBatch.dropped() != null)) {
            commit();
        }
        ReplicatedApplyBatch current = applyBatch;
        if (current == null) {
            current = new ReplicatedApplyBatch(store, usage);
            applyBatch = current;
            next = state;
        }
        // Leaders' clocks differ. Log time never goes back, so that expired keys stay expired.
        next = next.at(index, Math.max(next.time(), stamped.time()));
        current.at(next.time(), next.version(), stamped.notes(), next.isFollowed(next.time()));
        if (!next.slots().has(transaction)) {
            return Attempt.failed(moved());
        }
        try {
            Outcome outcome = current.apply(transaction);
            if (transaction.commands().size() == 1
                    && ReplicaState.isChangedBy(transaction.commands().get(0))) {
                next = new ReplicaState(
                        index,
                        next.time(),
                        Slots.of(current.get(Slots.KEY)),
                        Value.number(current.get(RaiseVersions.KEY)),
                        Value.number(current.get(ExpiryTimeBase.BEHIND)),
                        Math.max(next.followed(), expiry(current, transaction)));
            }
            return Attempt.done(outcome);
        } catch (ServiceException e) {
            if (e.reason() == Reason.DAMAGED) {
                throw e;
            }
            return Attempt.failed(e);
        }
    }

    /** The expiry of the feed mark that a transaction has written, or 0 if it wrote something else. */
    private static long expiry(ReplicatedApplyBatch applyBatch, ServiceTransaction transaction) {
        NamespacedKey key = transaction.commands().get(0).key();
        Value mark = ReplicaChanges.isMark(key) ? applyBatch.get(key) : null;
        return mark == null ? 0 : mark.expiry();
    }

    /** {@return the log time of the last entry applied in memory} */
    public long reached() {
        return next.time();
    }

    /** {@return whether the batch is large enough to be committed} */
    public boolean isFull() {
        return applyBatch != null && applyBatch.isFull();
    }

    /** Writes the applied transactions to the store. */
    public void commit() {
        ReplicatedApplyBatch current = applyBatch;
        if (current != null) {
            commit(current, next);
            applyBatch = null;
        }
    }

    /** Advances the applied index past entries that are not delivered to the state machine. */
    public void skipTo(long index) {
        if (usage.isLimited() && index - applied() >= RaiseVersions.GAP) {
            usage.count(store); // A new cluster adopts this data, which a standalone server may have changed.
        }
        if (index > applied()) {
            commit(new ReplicatedApplyBatch(store, usage), state.at(index, time()));
        }
    }

    private void commit(ReplicatedApplyBatch done, ReplicaState reached) {
        List<KeyChange> changed = changes.of(done);
        int unused = store(
                done,
                batch -> batch.put(
                        ReplicaState.APPLIED.stored(),
                        reached.applied(usage.isLimited() ? usage.toStored(done.writes()) : null)));
        if (done.writes().stream().anyMatch(write -> ChildShard.isKey(write.key))) {
            earliestSplitTime = earliestSplit(store); // before the store's clock advances
        }
        long before = state.version();
        state = reached;
        if (usage.isLimited()) {
            usage.restrictTo(slots());
        }
        changes.committed(before, reached.version(), changed);
    }

    /**
     * Checks a transaction against the quotas and the applied state. Only the proposing node does this, since other
     * replicas may have different limits.
     *
     * @return the error to reject it with, or null
     */
    public @Nullable ServiceException checkQuota(ServiceTransaction transaction) {
        if (!usage.isLimited()
                || transaction.commands().stream()
                        .noneMatch(command -> usage.concerns(command) && slots().has(command.key()))) {
            return null; // A key that has moved is checked by its new shard.
        }
        try {
            transaction.commands().forEach(command -> usage.trackUpload(command, key -> ApplyBatch.read(store, key)));
            Outcome unused =
                    new LocalApplyBatch(store, usage.copy(), time(), 0).apply(transaction.at(state.times(time())));
        } catch (ServiceException | StaveException e) {
            if (e instanceof ServiceException known
                    && (known.reason() == Reason.QUOTA_EXCEEDED || known.reason() == Reason.BUSY)) {
                return known;
            }
        }
        return null;
    }

    /** {@return the quota usage; null if there are no quotas, or the keys have not been counted since a split} */
    public QuotaShares.@Nullable Report quotaReport() {
        return usage.report();
    }

    @Override
    public void recount() {
        changes.tidy();
        super.recount();
    }

    /**
     * Replaces the store with another state of the same log.
     *
     * @param exchange moves the new store into this directory; meanwhile the store is closed and reads are rejected
     */
    public void replace(Runnable exchange) {
        applyBatch = null;
        store.close();
        exchange.run();
        store = attach(open());
        changes.committed(0, state.version(), null);
    }
}
