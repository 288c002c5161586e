package io.stave.server.replica;

import io.stave.Durability;
import io.stave.Options;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreListener;
import io.stave.engine.io.RetainingClock;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.Offspring;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Times;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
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
 * <p>Keys expire by the time of the log, and thus between the same two entries on all replicas. Readers are given
 * wall-clock times, whose offset the nodes agree on ({@link ReplicaState#behind}).
 */
public final class Replica extends AbstractReplica {

    /** So much memory a replica keeps for batches: a node may have many of them, most of which are idle. */
    private static final int KEPT_FOR_BATCHES = 256 << 10;

    /**
     * For so long after their expiry values are kept for a new shard's replicas, or one node that is down would fill
     * the disks of the others. Who comes later gets the data from the shard's leader.
     */
    private static final long MOST_RETAINED_MILLIS = 600_000;

    private final Function<Options, Stave> directory;
    private final ReplicaChanges changes = new ReplicaChanges(this);

    private volatile Stave store;
    private volatile ReplicaState state = ReplicaState.NONE;

    /**
     * The time of the earliest {@link Offspring}. Its log goes on from there and may keep a key from expiring, so a
     * replica that is made late needs all keys that were alive then.
     */
    private volatile long dividedAt = Long.MAX_VALUE;

    private final InstantSource clock = new RetainingClock() {
        @Override
        public long retainsAfter() {
            return Math.max(dividedAt, time() - MOST_RETAINED_MILLIS);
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

    // For the thread that applies: what is not in the store yet.
    private @Nullable LogRound round;
    private ReplicaState next = ReplicaState.NONE;

    /**
     * Opens the data in a directory, or begins with none.
     *
     * @param log carries out what long values need, through the log
     * @param workers read long values
     */
    public Replica(Path directory, Log log, Executor workers) {
        this(directory, log, workers, StoreListener.NONE, Map.of());
    }

    /**
     * Likewise.
     *
     * @param listener hears what happens in the store
     * @param quotas how many bytes of keys and values a namespace may have, where {@link #refusal} is to say so
     */
    public Replica(Path directory, Log log, Executor workers, StoreListener listener, Map<Namespace, Long> quotas) {
        this(options -> Stave.open(directory, options.listener(listener)), log, workers, quotas);
    }

    /**
     * Likewise.
     *
     * @param directory opens the store there, now and after it was replaced
     */
    public Replica(Function<Options, Stave> directory, Log log, Executor workers, Map<Namespace, Long> quotas) {
        super(log, workers, quotas, new BatchEncoder(KEPT_FOR_BATCHES));
        this.directory = directory;
        this.store = attach(open());
    }

    private Stave open() {
        state = ReplicaState.NONE;
        Stave opened =
                directory.apply(Options.defaults().durability(Durability.OS).clock(clock));
        try {
            awaitKeydir(opened);
            ReplicaState found = ReplicaState.of(opened);
            if (found.index() == 0 && opened.stats().keys() > 0) {
                throw new ServiceException(Reason.DAMAGED, "its store is no replica's");
            }
            dividedAt = earliestDivision(opened);
            state = found;
            return opened;
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    /** Event loops read a store's statistics, which would block while a large store loads its keydir. */
    public static void awaitKeydir(Stave store) {
        RecoveryReport unused = store.recoveryReport();
    }

    private static long earliestDivision(Stave store) {
        return offspring(store).stream().mapToLong(Offspring::time).min().orElse(Long.MAX_VALUE);
    }

    @Override
    public Stave store() {
        return store;
    }

    @Override
    public ReplicaState state() {
        return state;
    }

    /** {@return the changes of its keys, in a cluster} */
    public ReplicaChanges changes() {
        return changes;
    }

    /** {@return the index of the last entry that is in the store; 0 if there is none} */
    public long applied() {
        return state.index();
    }

    /**
     * Applies an entry in memory; {@link #commit} brings it to the store. Its index gives the version of what it
     * writes.
     *
     * @param entry what {@link TransactionForm} has written
     * @return what became of it, to be told after the commit
     * @throws RuntimeException if this node cannot say what became of it; it has to stop applying, and be opened again
     */
    public Attempt<Outcome> apply(long index, ByteBuffer entry) {
        TransactionForm.Stamped stamped = TransactionForm.decode(entry);
        LogRound current = round;
        if (current == null) {
            current = new LogRound(store, usage);
            round = current;
            next = state;
        }
        // Clocks of two leaders differ: what has expired stays so.
        next = next.at(index, Math.max(next.time(), stamped.time()));
        current.at(next.time(), next.version(), stamped.notes(), next.isFollowed(next.time()));
        Transaction transaction = stamped.transaction();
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
                        Value.number(current.get(Times.BEHIND)),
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

    /** When a mark expires that a transaction has put; 0 if it was something else. */
    private static long expiry(LogRound round, Transaction transaction) {
        Key key = transaction.commands().get(0).key();
        Value mark = ReplicaChanges.isMark(key) ? round.get(key) : null;
        return mark == null ? 0 : mark.expiry();
    }

    /** {@return the time of the last entry that was applied in memory} */
    public long reached() {
        return next.time();
    }

    /** {@return whether so much was applied that it should be committed, and the answers be given} */
    public boolean isFull() {
        return round != null && round.isFull();
    }

    /** Brings to the store what was applied. */
    public void commit() {
        LogRound current = round;
        if (current != null) {
            commit(current, next);
            round = null;
        }
    }

    /** Says that the log is applied up to an index, behind entries of which this replica does not hear. */
    public void skipTo(long index) {
        if (index > applied()) {
            commit(new LogRound(store, usage), state.at(index, time()));
        }
    }

    private void commit(LogRound done, ReplicaState reached) {
        List<KeyChange> changed = changes.of(done);
        int unused = store(done, batch -> batch.put(ReplicaState.APPLIED.stored(), reached.applied()));
        if (done.writes().stream().anyMatch(write -> Offspring.isKey(write.key))) {
            dividedAt = earliestDivision(store); // before the clock of the store goes on
        }
        long before = state.version();
        state = reached;
        changes.committed(before, reached.version(), changed);
    }

    /**
     * Tells whether a namespace has space for a transaction, by what is applied up to now. Only whoever gives it to the
     * log asks, for other replicas may have other limits.
     *
     * @return why it is to be refused, or null
     */
    public @Nullable ServiceException refusal(Transaction transaction) {
        if (!usage.isLimited() || transaction.commands().stream().noneMatch(usage::concerns)) {
            return null;
        }
        try {
            transaction.commands().forEach(command -> usage.pass(command, key -> Round.read(store, key)));
            Outcome unused = new LocalRound(store, usage.copy(), time(), 0).apply(transaction.at(state.times(time())));
        } catch (ServiceException | StaveException e) {
            if (e instanceof ServiceException known && known.reason() == Reason.QUOTA_EXCEEDED) {
                usage.refused();
                return known;
            }
        }
        return null;
    }

    @Override
    public void recount() {
        changes.tidy();
        super.recount();
    }

    /**
     * Has the store replaced by another state of the same log.
     *
     * @param exchange moves the other one to this directory; the store is closed meanwhile, and reads are refused
     */
    public void replace(Runnable exchange) {
        round = null;
        store.close();
        exchange.run();
        store = attach(open());
        changes.committed(0, state.version(), null);
    }
}
