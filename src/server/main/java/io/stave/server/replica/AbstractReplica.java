package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Namespace;
import io.stave.server.service.Slots;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state machine: a store that holds the result of applying the transactions of a {@link TransactionLog}. In a
 * cluster it is a {@link Replica}, which follows a Raft log; on a standalone server it is a {@link LocalReplica}, whose
 * store is the log.
 *
 * <p>One thread at a time applies and commits transactions. Any thread may read.
 */
public abstract class AbstractReplica extends ReplicaReads implements AutoCloseable {

    final QuotaUsage usage;
    private final BatchEncoder encoder;
    private final KeyCounts counts;

    /** Tracks upcoming expiries; null while there is no listener. */
    private final AtomicReference<@Nullable ExpiryTracker> expiries = new AtomicReference<>();

    AbstractReplica(TransactionLog log, Executor workers, QuotaShares quotas, BatchEncoder encoder) {
        super(log, workers);
        this.usage = new QuotaUsage(quotas);
        this.encoder = encoder;
        this.counts = new KeyCounts(usage);
    }

    /** {@return the quota usage that matches the data of a store, or null if there is none} */
    abstract @Nullable StoredUsage storedUsage(Stave opened);

    /** Resets derived state after a store has been opened. Closes the store if that fails. */
    final Stave attach(Stave opened) {
        try {
            opened();
            forgetExpiries();
            counts.clear();
            if (usage.isLimited()) {
                usage.load(opened, slots(), storedUsage(opened));
            }
            return opened;
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    /** {@return the expiry tracker, which the first call creates} */
    final ExpiryTracker watchExpiries(Supplier<ExpiryTracker> first) {
        return Objects.requireNonNull(expiries.updateAndGet(known -> known == null ? first.get() : known));
    }

    final void forgetExpiries() {
        expiries.set(null);
    }

    /**
     * Runs an action under the commit lock. A standalone server applies and commits each batch within it: writes count
     * towards the quotas before they are in the store, so a recount in between would miss them.
     */
    public final <T> T write(Supplier<T> action) {
        synchronized (usage) {
            return action.get();
        }
    }

    /**
     * Writes the applied transactions to the store as one atomic batch, and returns the number of records.
     *
     * @param addition adds further records to that batch
     */
    final int store(ApplyBatch done, Consumer<Batch> addition) {
        int records;
        batches.writeLock().lock();
        try {
            synchronized (usage) {
                Batch batch = done.batch(encoder);
                Namespace dropped = done.dropped();
                if (dropped != null) {
                    batch.dropPrefix(dropped.prefix());
                    usage.emptied(dropped); // before the addition, which stores the usage
                }
                addition.accept(batch);
                records = batch.count();
                Runnable updateCounts = counts.prepare(store(), done);
                BatchResult result = store().apply(batch);
                updateCounts.run();
                ExpiryTracker watched = expiries.get();
                if (watched != null) {
                    watched.written(done.writes());
                }
                done.committed(result);
                if (dropped != null) {
                    forgetKeys(dropped);
                }
            }
        } finally {
            batches.writeLock().unlock();
        }
        encoder.taken();
        if (done.hasChunks()) {
            longValues.expect();
        }
        return records;
    }

    /** Writes a batch that drops a namespace, and resets what is known about its keys. Call under the commit lock. */
    final void storeDrop(Batch drop, Namespace namespace) {
        batches.writeLock().lock();
        try {
            BatchResult unused = store().apply(drop);
            usage.emptied(namespace);
            forgetKeys(namespace);
        } finally {
            batches.writeLock().unlock();
        }
    }

    private void forgetKeys(Namespace dropped) {
        counts.emptied(dropped);
        ExpiryTracker watched = expiries.get();
        if (watched != null) {
            watched.emptied(dropped);
        }
    }

    /**
     * Starts a draft on the latest data.
     *
     * @param now the current log time
     */
    public final TransactionDraft draft(long now) {
        ReplicaState known = state();
        return new TransactionDraft(
                store(), usage.isLimited() ? usage.copy() : usage, known, Math.max(known.time(), now));
    }

    /** Counts keys like {@link KeyValueService#count}, if the replica owns the expected slots. */
    public final long count(Slots wanted, Namespace namespace) {
        return read(wanted, () -> counts.count(new KeyCounts.Scope(store(), wanted, namespace), holdsOnly(wanted)));
    }

    /** Implements {@link KeyValueService#estimateCount}, if the replica owns the expected slots. */
    public final long estimateCount(Slots wanted, Namespace namespace) {
        return read(wanted, () -> counts.estimate(new KeyCounts.Scope(store(), wanted, namespace), holdsOnly(wanted)));
    }

    /** Releases the quota of expired keys. Call once per second; it may take a while. */
    public void recount() {
        usage.recount(store());
    }

    @Override
    public final void close() {
        store().close();
    }
}
