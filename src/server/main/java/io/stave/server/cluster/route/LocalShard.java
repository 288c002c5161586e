package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.server.cluster.group.ExpirySync;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupReachability;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.replica.KeyEventSource;
import io.stave.server.replica.Replica;
import io.stave.server.replica.procedures.CallResult;
import io.stave.server.replica.procedures.ProcedureLocks;
import io.stave.server.replica.procedures.ProcedureRunner;
import io.stave.server.service.Attempt;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** A shard that has a replica on this node. Reads are served locally, and writes go to the leader. */
public final class LocalShard implements ShardHandle, KeyEventSource.Watched, AutoCloseable {

    /** How far an idle replica's applied time may lag before a scan first advances it. */
    private static final long STALE_MILLIS = 1_000;

    /**
     * After this long without a response from the leader, the node reports that it is not ready. A network failure is
     * detected sooner.
     */
    private static final int UNREADY_MILLIS = 3_000;

    /** A follower that is being rebuilt repeats its request every second. */
    private static final int SNAPSHOT_OFFER_SECONDS = 5;

    private static final int REPORTED_PAGES_PER_SECOND = 30;

    /** A no-op entry that carries the current log time to all replicas. */
    private static final ServiceTransaction TICK = new ServiceTransaction(List.of(), List.of(), false, null);

    private final GroupContext context;
    private final Runnable check;
    private final ShardClient client;
    private final Freshness freshness;
    private final LeaderService service;
    private final LeaderClient toLeader;
    private final MemberSupervisor supervisor;
    private final ProcedureLocks locks = new ProcedureLocks();
    private final ProcedureClient calls;
    private final ExpirySync expiries;

    /** The store's live bytes at the last measurement. */
    private volatile long bytes;

    private record Contents(Stave store, Slots slots) {
        Contents(Replica replica) {
            this(replica.store(), replica.slots());
        }
    }

    /** When the live bytes were last known to be exact; null if they have not been yet. */
    private volatile @Nullable Contents cleaned;

    /** The last tick appended to expire keys. Confined to the {@link KeyEventSource} thread. */
    private CompletableFuture<?> ticking = CompletableFuture.completedFuture(null);

    private volatile boolean catchingUp;

    /** The remaining seconds for which a damaged follower is assumed to be receiving the snapshot. */
    private final AtomicInteger offerSeconds = new AtomicInteger();

    /** The snapshot bytes that this replica had received when it was last known to be up to date. */
    private volatile long restoredBytes;

    /**
     * Whether this node is in the group. If not, its data may be stale or incomplete, and requests must go to peers.
     */
    private volatile boolean isMember;

    private volatile boolean closed;

    /**
     * Starts the local replica.
     *
     * @param starter starts its Raft member
     * @param check throws if this node must not serve requests
     * @param disconnect closes the inbound peer connections
     */
    public LocalShard(
            GroupContext context, ShardClient client, RaftMember.Starter starter, Runnable check, Runnable disconnect) {
        this.context = context;
        this.check = check;
        this.client = client;
        this.freshness = new Freshness(client, context.node(), this::trusted);
        this.service = new LeaderService(this::trusted, freshness, locks);
        this.toLeader = new LeaderClient(client, context.node(), () -> trusted().leader(), service);
        this.supervisor = new MemberSupervisor(context, starter, toLeader::execute, disconnect);
        this.expiries = new ExpirySync(context, toLeader::execute);
        this.calls = new ProcedureClient(client, toLeader, () -> member().leader());
        refreshMembership();
    }

    private void refreshMembership() {
        // Membership of the home group is checked separately.
        isMember = !closed
                && (context.number() == GroupContext.HOME || member().members().contains(context.self()));
    }

    public boolean isMember() {
        return isMember;
    }

    /**
     * Whether this replica is being rebuilt, or is a shard's and is catching up from a snapshot while a peer leads.
     * That takes time proportional to the data, so requests should go to the peers.
     */
    boolean isRestoring() {
        return context.damage().isRebuilding()
                || (context.snapshotBytes().get() != restoredBytes
                        && context.number() != GroupContext.HOME
                        && !leads()
                        && member().leader() != null);
    }

    private void checkRestored() {
        long received = context.snapshotBytes().get();
        if (received != restoredBytes && !supervisor.isStopped()) {
            var unused = member().upToDate().thenRun(() -> restoredBytes = received);
        }
    }

    public GroupContext context() {
        return context;
    }

    public MemberSupervisor supervisor() {
        return supervisor;
    }

    public ShardClient client() {
        return client;
    }

    public LeaderClient leader() {
        return toLeader;
    }

    LeaderService service() {
        return service;
    }

    public Freshness freshness() {
        return freshness;
    }

    public RaftMember member() {
        return supervisor.member();
    }

    @Override
    public Replica replica() {
        return member().replica();
    }

    @Override
    public boolean leads() {
        return member().isLeader();
    }

    @Override
    public long expiredUntil(long next) {
        if (next <= now() && next > replica().time() && ticking.isDone() && leads()) {
            ticking = toLeader.execute(TICK);
        }
        return replica().time();
    }

    /** Why requests that need a leader would fail on this node; null if no problem is known. */
    public @Nullable String leaderProblem() {
        return freshness.isStale() || contact().silentMillis() > UNREADY_MILLIS ? toLeader.problem() : null;
    }

    /** The local member; throws unless its data can be relied on. */
    private RaftMember trusted() {
        check.run();
        if (!isMember) {
            throw new ServiceException(
                    Reason.MOVED, "this node no longer has a replica of the shard; try another node");
        }
        return supervisor.trusted();
    }

    /** Completes with the local replica once it has every write acknowledged before the call. */
    public CompletableFuture<Replica> upToDate() {
        return upToDate(Deadline.ofRequest(machine()));
    }

    private CompletableFuture<Replica> upToDate(Deadline deadline) {
        return toLeader.retry(deadline, freshness::catchUp);
    }

    /** The log time against which expiries are checked. */
    private long now() {
        return context.clock().entryTime();
    }

    private long safeNow() {
        return context.clock().safeEntryTime();
    }

    @Override
    public CompletableFuture<@Nullable Value> get(NamespacedKey key, Consistency consistency, Deadline deadline) {
        if (consistency == Consistency.ONE) {
            return readLocal(replica -> replica)
                    .thenCompose(replica -> replica.getAsync(key))
                    .thenApply(value -> isExpired(value, this::safeNow) ? null : value);
        }
        return upToDate(deadline)
                .thenCompose(replica -> replica.getAsync(key))
                .thenCompose(value -> isExpired(value, this::now)
                        ? advanceLogTime(deadline).thenCompose(later -> later.getAsync(key))
                        : CompletableFuture.completedFuture(value));
    }

    /** The value that a key will have once a hand-off is applied, according to the local replica. */
    public CompletableFuture<@Nullable Value> get(HandOff handOff) {
        NamespacedKey key = handOff.key();
        ServiceTransaction reads =
                new ServiceTransaction(List.of(handOff, new Command.Get(key)), List.of(), false, null);
        return readLocal(replica -> Router.recordLocation(
                replica.get(reads, safeNow()).results().get(1).value(), this, key));
    }

    /** Reads the local replica, however stale. */
    private <T extends @Nullable Object> CompletableFuture<T> readLocal(Function<Replica, T> read) {
        try {
            return CompletableFuture.completedFuture(read.apply(trusted().replica()));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Whether a value has expired by now, although no applied entry has reached its expiry yet. */
    private boolean isExpired(@Nullable Value value, LongSupplier now) {
        return value != null
                && value.expiry() != Value.NEVER
                && value.expiry() <= replica().state().timeOfDay(now.getAsLong());
    }

    /**
     * Appends a tick and waits for it. A replica expires keys by its last entry's time, which stands still without
     * writes.
     */
    private CompletableFuture<Replica> advanceLogTime(Deadline deadline) {
        return toLeader.execute(TICK, deadline).thenCompose(appended -> upToDate(deadline));
    }

    @Override
    public CompletableFuture<Outcome> execute(
            ServiceTransaction transaction, Consistency consistency, Deadline deadline) {
        if (transaction.onlyReads()) {
            return consistency == Consistency.ONE ? getStale(transaction) : get(transaction, deadline);
        }
        return locks.afterScripts(transaction, () -> write(transaction, consistency, deadline));
    }

    private CompletableFuture<Outcome> write(
            ServiceTransaction transaction, Consistency consistency, Deadline deadline) {
        if (consistency == Consistency.ONE) {
            return toLeader.executeOrGiveUp(transaction, deadline);
        }
        CompletableFuture<Outcome> done = toLeader.execute(transaction, deadline);
        return consistency == Consistency.ALL
                ? done.thenCompose(outcome -> outcome.results().stream().anyMatch(result -> result.version() > 0)
                        ? freshness.awaitAllReplicas().thenApply(confirmed -> outcome)
                        : CompletableFuture.completedFuture(outcome))
                : done;
    }

    @Override
    public CompletableFuture<CallResult> call(List<Procedure.Call> wanted, Deadline deadline) {
        return Retry.until(
                deadline,
                () -> {
                    RaftMember here = trusted();
                    PeerId known = here.leader();
                    if (here.isLeader()) {
                        return context.node()
                                .procedures()
                                .call(wanted, new LeaderView())
                                .thenApply(Attempt::done);
                    }
                    return known == null || deadline.isExpired()
                            ? CompletableFuture.completedFuture(Attempt.retry())
                            : calls.call(wanted, deadline).thenApply(Attempt::done);
                },
                calls::noLeaderError);
    }

    /** The view of this shard that procedures use on the leader. */
    private final class LeaderView implements ProcedureRunner.Shard {
        @Override
        public Replica replica() {
            RaftMember here = trusted();
            if (!here.isLeader()) { // the key locks are now held on another node
                throw new ServiceException(Reason.MOVED, "the shard's leader has changed; nothing was done");
            }
            return here.replica();
        }

        @Override
        public long now() {
            return LocalShard.this.now();
        }

        @Override
        public ProcedureLocks locks() {
            return locks;
        }

        @Override
        public CompletableFuture<Outcome> execute(ServiceTransaction transaction) {
            return transaction.onlyReads()
                    ? get(transaction, Deadline.ofRequest(machine()))
                    : toLeader.execute(transaction, Deadline.ofRequest(machine()));
        }
    }

    /** Uses a worker, because a consistent read waits for a commit in progress, which the event loops must not. */
    private CompletableFuture<Outcome> getStale(ServiceTransaction transaction) {
        return readLocal(replica -> replica)
                .thenCompose(local -> local.whenCached(
                        transaction, reads -> read(Consistency.ONE, replica -> replica.get(reads, safeNow()))));
    }

    /** Reads need no log entry, unless one is required to expire a key. */
    private CompletableFuture<Outcome> get(ServiceTransaction transaction, Deadline deadline) {
        if (transaction.commands().size() == 1 && transaction.requirements().isEmpty() && !transaction.allOrNothing()) {
            // Peers forward pipelined gets like this, and a cold one must not take effect after its successors.
            return get(transaction.commands().get(0).key(), Consistency.QUORUM, deadline)
                    .thenApply(value -> new Outcome(true, -1, List.of(Command.Get.result(value))));
        }
        return upToDate(deadline)
                .thenCompose(replica -> replica.whenCached(transaction, reads -> {
                    Outcome outcome = replica.get(reads, 0);
                    boolean isOver = outcome.results().stream().anyMatch(result -> isExpired(result.value(), this::now))
                            || reads.requirements().stream()
                                    .anyMatch(required -> isExpired(replica.get(required.key()), this::now));
                    return isOver
                            ? advanceLogTime(deadline).thenApply(later -> later.get(reads, 0))
                            : CompletableFuture.completedFuture(outcome);
                }));
    }

    /** Reads on a worker thread, which may block on disk I/O. */
    public <T> CompletableFuture<T> read(Consistency consistency, Function<Replica, T> read) {
        return read(consistency, read, Deadline.ofRequest(machine()));
    }

    private <T> CompletableFuture<T> read(Consistency consistency, Function<Replica, T> read, Deadline deadline) {
        return source(consistency, deadline).thenApplyAsync(read, context.node().workers());
    }

    private CompletableFuture<Replica> source(Consistency consistency, Deadline deadline) {
        return consistency == Consistency.ONE
                ? readLocal(replica -> replica)
                : upToDate(deadline)
                        .thenCompose(replica -> now() - replica.time() > STALE_MILLIS
                                ? advanceLogTime(deadline)
                                : CompletableFuture.completedFuture(replica));
    }

    @Override
    public NodeHost machine() {
        return context.node().machine();
    }

    @Override
    public GroupReachability contact() {
        return toLeader.contact();
    }

    @Override
    public <T> CompletableFuture<T> ask(ShardQuery<T> query, Consistency consistency, Deadline deadline) {
        Executor on = query.isFullScan() && !(query instanceof ShardQuery.Estimate)
                ? context.node().scans()
                : context.node().workers();
        return source(consistency, deadline).thenCompose(replica -> query.executeAsync(replica, on));
    }

    @Override
    public Download open(Value value) {
        return trusted().replica().open(value);
    }

    @Override
    public CompletableFuture<Integer> confirmed(int wanted, long millis) {
        int sure = member().voters().size() / 2 + 1;
        return wanted <= sure
                ? CompletableFuture.completedFuture(sure)
                : freshness.confirmed(wanted, millis).thenApply(confirmed -> Math.max(sure, confirmed));
    }

    /** Measures the data and returns its size on disk. May be slow. */
    public synchronized long measure() {
        Stats.Space space = replica().stats().space();
        bytes = space.liveBytes();
        return space.diskBytes();
    }

    /**
     * The live bytes at the last measurement. Returns 0 while they may include keys from before a split or, until the
     * keydir is loaded, garbage. Neither must trigger a split.
     */
    public long bytes() {
        return new Contents(replica()).equals(cleaned) ? bytes : 0;
    }

    /**
     * Deletes the keys of slots that were split off, unless a child shard may still have to be created from them. May
     * be slow.
     *
     * @param pause called every few hundred keys
     */
    public void deleteForeign(Runnable pause) {
        Replica replica = replica();
        Contents own = new Contents(replica);
        boolean areMade = replica.children().isEmpty();
        replica.deleteForeign(pause);
        if (areMade && !own.equals(cleaned)) {
            Stats unusedStats = own.store.stats(); // waits for the keydir
            long unused = measure();
            cleaned = own;
        }
        if (member().checkSnapshotGarbage()) {
            var unused = toLeader.execute(TICK); // An idle group takes no snapshot.
        }
    }

    /** Sets whether a follower of this leader needs a snapshot. */
    public void setFollowerNeedsSnapshot(boolean wanted) {
        catchingUp = wanted;
    }

    /** Returns whether this leader has a snapshot that includes an entry after this one, and otherwise prepares one. */
    boolean offerSnapshotAfter(long index) {
        if (!leads()) {
            return false;
        }
        // An idle group needs an entry for the snapshot to include, and one for the follower to reject.
        var unused = toLeader.execute(TICK);
        boolean offers = member().offerSnapshotAfter(index);
        offerSeconds.set(offers ? SNAPSHOT_OFFER_SECONDS : 0);
        return offers;
    }

    /** Called once per second. */
    public void tick() {
        boolean offers = offerSeconds.getAndUpdate(seconds -> Math.max(0, seconds - 1)) > 0;
        supervisor.tick(catchingUp || offers);
        refreshMembership();
        context.node().workers().execute(this::recount);
        toLeader.checkContact();
        if (member().isAdding()) {
            // JRaft may not notice that the new node has caught up until the next entry.
            var unused = toLeader.execute(TICK);
        }
        expiries.updateOffset(member());
        if (isMember && !member().hasFailed()) {
            freshness.checkLag(context.number() == GroupContext.HOME);
            checkRestored();
        }
    }

    private void recount() {
        try {
            expiries.correctNextBatch(member());
            reportDeletes();
            replica().recount();
        } catch (StaveException | ServiceException e) {
            // The store is being reopened, which recounts anyway.
        }
    }

    /** Continues what a {@link ClearRequest} may have left unfinished. */
    private void reportDeletes() {
        long pages = leads() ? Value.number(replica().get(ClearCommand.UNREPORTED)) : 0;
        for (int i = 0; i < Math.min(pages, REPORTED_PAGES_PER_SECOND); i++) {
            var unused = toLeader.execute(ServiceTransaction.of(new ClearCommand.ReportDeletes()));
        }
    }

    /** On the leader, deletes the unused chunks of chunked values. Called every few minutes. */
    public void collectChunks() {
        if (leads()) {
            replica().collect();
        }
    }

    /** Transfers leadership, for a shutdown or for rebalancing; see {@link LeaderService#resign}. */
    public void resign(BooleanSupplier handOver, boolean stays) {
        try {
            service.resign(handOver, stays);
        } catch (ServiceException e) {
            // Its data cannot be trusted, so it is not the leader.
        }
    }

    @Override
    public void close() {
        closed = true;
        refreshMembership();
        supervisor.close();
    }
}
