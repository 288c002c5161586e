package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Change;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreListener;
import io.stave.engine.io.RetainingClock;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Upload;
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
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A store that holds what the transactions of a {@link Log} have made of it.
 *
 * <p>A server on its own has one whose store is the log itself.
 *
 * <p>In a cluster the log lies elsewhere. How far it is applied is in the store, in the same batch as what the last
 * entry wrote, so that a restart knows exactly where to go on; the log has all that the store may have lost, which is
 * why nothing is forced here.
 *
 * <p>Keys expire by the time of the log, and so on all replicas between the same two entries. Whoever reads is given
 * the time of day, which the nodes agree on beside it ({@link ReplicaState#behind}).
 *
 * <p>Entries are applied by one thread; everything else may be called by any.
 */
public final class Replica extends ReplicaReads implements AutoCloseable {

    /** So much memory a replica keeps for batches: a node may have many of them, most of which are idle. */
    private static final int KEPT_FOR_BATCHES = 256 << 10;

    /**
     * For so long after their expiry values are kept for a new shard's replicas, or one node that is down would fill
     * the disks of the others. Who comes later gets the data from the shard's leader.
     */
    private static final long MOST_RETAINED_MILLIS = 600_000;

    private final Supplier<Stave> opener;
    private final Usage usage;
    private final Round.Encoder encoder;

    private final ReplicaChanges changes = new ReplicaChanges(this);

    /** Which keys expire next; null while nobody wants to know. */
    private final AtomicReference<@Nullable Expiries> expiries = new AtomicReference<>();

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
    private @Nullable Round round;

    /** The version of the next write where a server goes on with the data of a cluster; else 0. */
    private long version;

    /** By how much the versions of a server are ahead of those of its store. */
    private volatile long ahead;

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
        super(log, workers);
        this.opener = () -> open(directory);
        this.usage = new Usage(quotas);
        this.encoder = new Round.Encoder(KEPT_FOR_BATCHES);
        this.store = openStore();
    }

    /**
     * The data of a server on its own, whose store is the log: it numbers the writes, and forces what is acknowledged.
     *
     * @param opener opens the store, now and after a failure
     */
    public Replica(Supplier<Stave> opener, Log log, Executor workers, Map<Namespace, Long> quotas) {
        super(log, workers);
        this.opener = opener;
        this.usage = new Usage(quotas);
        this.encoder = new Round.Encoder();
        this.store = openStore();
    }

    private Stave open(Function<Options, Stave> directory) {
        Stave opened =
                directory.apply(Options.defaults().durability(Durability.OS).clock(clock));
        try {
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

    private static long earliestDivision(Stave store) {
        return offspring(store).stream().mapToLong(Offspring::time).min().orElse(Long.MAX_VALUE);
    }

    private Stave openStore() {
        state = ReplicaState.NONE;
        Stave opened = opener.get();
        try {
            opened();
            forgetExpiries();
            long inherited = state.index() > 0 ? 0 : ReplicaState.of(opened).inherited();
            version = inherited == 0 ? 0 : inherited + opened.stats().lastVersion() + 1;
            ahead = inherited;
            if (usage.isLimited()) {
                usage.count(opened, slots());
            }
            return opened;
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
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

    /** {@return which keys expire next} That is kept track of from the first call on. */
    Expiries watchExpiries(Supplier<Expiries> first) {
        return Objects.requireNonNull(expiries.updateAndGet(known -> known == null ? first.get() : known));
    }

    void forgetExpiries() {
        expiries.set(null);
    }

    /** {@return the version by which clients know a change of a server's key} */
    public long version(Change change) {
        if (ahead == 0) {
            return change.version();
        }
        Value value = change.deleted() ? null : get(Key.ofStored(change.key())); // a cluster may have written it
        return value == null ? ahead + change.version() : value.version();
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
        LogRound current = (LogRound) round;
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

    /**
     * Has transactions applied and committed, where the store is the log. Nobody counts for the quotas meanwhile: what
     * was applied has its part of them already, and is not in the store yet.
     */
    public <T> T write(Supplier<T> batch) {
        synchronized (usage) {
            return batch.get();
        }
    }

    /** When a mark expires that a transaction has put; 0 if it was something else. */
    private static long expiry(LogRound round, Transaction transaction) {
        Key key = transaction.commands().get(0).key();
        Value mark = ReplicaChanges.isMark(key) ? round.get(key) : null;
        return mark == null ? 0 : mark.expiry();
    }

    /**
     * Applies a transaction in memory where the store is the log, within {@link #write}.
     *
     * @param now what time it is, in milliseconds since 1970; the same until the next {@link #commit}
     */
    public Outcome apply(Transaction transaction, long now) {
        Round current = round;
        if (current == null) {
            current = new LocalRound(store, usage, now, version);
            round = current;
        }
        return current.apply(transaction.at(new Times(now, 0)));
    }

    /** Forgets what was applied in memory, where the store did not take it. */
    public void giveUp() {
        if (round != null) {
            round.undo();
            round = null;
        }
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
        Round current = round;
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

    private void commit(Round done, ReplicaState reached) {
        boolean hasIndex = reached.index() > 0;
        if (done.isEmpty() && !hasIndex) {
            return;
        }
        List<KeyChange> changed = changes.of(done);
        int records;
        batches.writeLock().lock();
        try {
            synchronized (usage) {
                Batch batch = done.batch(encoder);
                if (hasIndex) {
                    batch.put(ReplicaState.APPLIED.stored(), reached.applied());
                }
                records = batch.count();
                BatchResult result = store.apply(batch);
                Expiries watched = expiries.get();
                if (watched != null) {
                    watched.written(done.writes());
                }
                done.committed(result);
            }
        } finally {
            batches.writeLock().unlock();
        }
        encoder.taken();
        if (version != 0) {
            version += records;
        }
        if (done.hasChunks()) {
            longValues.expect();
        }
        if (hasIndex && done.writes().stream().anyMatch(write -> Offspring.isKey(write.key))) {
            dividedAt = earliestDivision(store); // before the clock of the store goes on
        }
        long before = state.version();
        state = reached;
        changes.committed(before, reached.version(), changed);
    }

    /**
     * Refuses a value that is about to be uploaded if its namespace may not have so much.
     *
     * @throws ServiceException with {@link Reason#QUOTA_EXCEEDED}
     */
    public void requireRoom(Key key, long length) {
        if (usage.isLimited()) {
            usage.requireRoom(key, Round.read(store, key), length);
        }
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

    /**
     * Begins a draft on the newest data.
     *
     * @param now by the clock of the log
     */
    public Draft draft(long now) {
        ReplicaState known = state;
        return new Draft(store, usage.isLimited() ? usage.copy() : usage, known, Math.max(known.time(), now));
    }

    /** Notices what has expired, where that is counted. To be called once a second, and may take a while. */
    public void recount() {
        changes.tidy();
        usage.recount(store, slots());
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
        store = openStore();
        changes.committed(0, state.version(), null);
    }

    /** Opens the store again after it has stopped: only that tells what is on the disk. */
    public void reopen() {
        round = null;
        try {
            store.close();
        } catch (StaveException e) {
            // It is closed nevertheless.
        }
        store = openStore();
    }

    /** Begins to write a long value beside the log, as {@link KeyValueService#upload}: where the store is the log. */
    public Upload upload(Key key) {
        return new DirectUpload(key, log, longValues, store, usage);
    }

    @Override
    public void close() {
        store.close();
    }
}
