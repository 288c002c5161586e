package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.Stats;
import io.stave.StaveException;
import io.stave.server.cluster.group.Contact;
import io.stave.server.cluster.group.ExpirySync;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.replica.KeyWatch;
import io.stave.server.replica.Replica;
import io.stave.server.replica.procedures.Procedures;
import io.stave.server.replica.procedures.Turns;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.HandOff;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** A group of which this node has a replica: reads are answered here, writes wherever the leader is. */
public final class LocalShard implements Shard, KeyWatch.Watched, AutoCloseable {

    /** Where nobody writes, the time of the log may stand still for so long before a list asks for it. */
    private static final long STALE_MILLIS = 1_000;

    /** After so long without an answer a node says that it is not ready. A network that fails is noticed before. */
    private static final int UNREADY_MILLIS = 3_000;

    /** Changes nothing, but brings the time at which it is appended to all replicas. */
    private static final Transaction TIME = new Transaction(List.of(), List.of(), false, null);

    private final GroupContext context;
    private final Runnable check;
    private final ShardClient client;
    private final Freshness freshness;
    private final LeaderService service;
    private final LeaderClient toLeader;
    private final Supervisor supervisor;
    private final Turns turns = new Turns();
    private final Calls calls;
    private final ExpirySync expiries;

    /** How much data the store had when somebody looked last. */
    private volatile long bytes;

    /** The slots that this replica had when it was left with nothing else; null if that was not yet. */
    private volatile @Nullable Slots cleaned;

    /** For the thread of the {@link KeyWatch}: the last entry that was to let keys expire. */
    private CompletableFuture<?> ticking = CompletableFuture.completedFuture(null);

    private volatile boolean catchingUp;

    /** Whether this node is in the group. If not, its data may be old or not there yet, and others have to be asked. */
    private volatile boolean isMember;

    private volatile boolean closed;

    /**
     * Starts this node's part.
     *
     * @param client asks other nodes about the group
     * @param starter starts its engine
     * @param check throws where this node must not answer anybody
     * @param disconnect ends the connections from other nodes
     */
    public LocalShard(
            GroupContext context, ShardClient client, Member.Starter starter, Runnable check, Runnable disconnect) {
        this.context = context;
        this.check = check;
        this.client = client;
        this.freshness = new Freshness(client, context.node(), this::trusted);
        this.service = new LeaderService(this::trusted, freshness, turns);
        this.toLeader = new LeaderClient(client, context.node(), () -> trusted().leader(), service);
        this.supervisor = new Supervisor(context, starter, toLeader::execute, disconnect);
        this.expiries = new ExpirySync(context, toLeader::execute);
        this.calls = new Calls(client, () -> member().leader());
        lookForMembership();
    }

    private void lookForMembership() {
        // The group of all nodes says by itself who is in it.
        isMember = !closed
                && (context.number() == GroupContext.HOME || member().members().contains(context.self()));
    }

    public boolean isMember() {
        return isMember;
    }

    public GroupContext context() {
        return context;
    }

    public Supervisor supervisor() {
        return supervisor;
    }

    /** Asks other nodes about the group. */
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

    public Member member() {
        return supervisor.member();
    }

    @Override
    public Replica replica() {
        return member().replica();
    }

    @Override
    public boolean leads() {
        return member().leads();
    }

    @Override
    public long expiredUntil(long next) {
        if (next <= now() && next > replica().time() && ticking.isDone() && leads()) {
            ticking = toLeader.execute(TIME);
        }
        return replica().time();
    }

    /** Why requests that need a leader would fail on this node; null if they would not, as far as it knows. */
    public @Nullable String trouble() {
        return freshness.isOld() || contact().silentMillis() > UNREADY_MILLIS ? toLeader.problem() : null;
    }

    /** This node's part, to rely on its data. */
    private Member trusted() {
        check.run();
        if (!isMember) {
            throw new ServiceException(Reason.MOVED, "this node has no replica of the shard any more; ask another");
        }
        return supervisor.trusted();
    }

    /** Completes with the replica here when it has all that was acknowledged before the call. */
    public CompletableFuture<Replica> upToDate() {
        return upToDate(Deadline.ofRequest(machine()));
    }

    private CompletableFuture<Replica> upToDate(Deadline deadline) {
        return toLeader.retry(deadline, freshness::catchUp);
    }

    /** The time by which keys expire, by the clock of the log. */
    private long now() {
        return context.clock().ofEntry();
    }

    private long surelyNow() {
        return context.clock().surelyReached();
    }

    @Override
    public CompletableFuture<@Nullable Value> get(Key key, Consistency consistency, Deadline deadline) {
        if (consistency == Consistency.ONE) {
            return here(replica -> {
                Value value = replica.get(key);
                return isOver(value, this::surelyNow) ? null : value;
            });
        }
        return upToDate(deadline).thenCompose(replica -> {
            Value value = replica.get(key);
            return isOver(value, this::now)
                    ? afterNow(deadline).thenApply(later -> later.get(key))
                    : CompletableFuture.completedFuture(value);
        });
    }

    /** What a key will have when a hand-off is applied, as far as this node knows. */
    public CompletableFuture<@Nullable Value> get(HandOff handOff) {
        Key key = handOff.key();
        Transaction reads = new Transaction(List.of(handOff, new Command.Get(key)), List.of(), false, null);
        return here(replica -> Router.notePlace(
                replica.get(reads, surelyNow()).results().get(1).value(), this, key));
    }

    /** Reads what this node has, whatever it may have missed. */
    private <T extends @Nullable Object> CompletableFuture<T> here(Function<Replica, T> read) {
        try {
            return CompletableFuture.completedFuture(read.apply(trusted().replica()));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Whether a value has expired by now, though not by the time of the log. */
    private boolean isOver(@Nullable Value value, LongSupplier now) {
        return value != null
                && value.expiry() != Value.NEVER
                && value.expiry() <= replica().state().timeOfDay(now.getAsLong());
    }

    /** Keys expire by the time of the log, which stands still while nobody writes. */
    private CompletableFuture<Replica> afterNow(Deadline deadline) {
        return toLeader.execute(TIME, deadline).thenCompose(appended -> upToDate(deadline));
    }

    @Override
    public CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency, Deadline deadline) {
        if (transaction.onlyReads()) {
            // One state may have to wait for the disk, which the threads of the clients must not.
            return consistency == Consistency.ONE
                    ? read(consistency, replica -> replica.get(transaction, surelyNow()), deadline)
                    : get(transaction, deadline);
        }
        return turns.afterScripts(transaction, () -> write(transaction, consistency, deadline));
    }

    private CompletableFuture<Outcome> write(Transaction transaction, Consistency consistency, Deadline deadline) {
        if (consistency == Consistency.ONE) {
            return toLeader.executeOrGiveUp(transaction, deadline);
        }
        CompletableFuture<Outcome> done = toLeader.execute(transaction, deadline);
        return consistency == Consistency.ALL
                ? done.thenCompose(outcome -> outcome.results().stream().anyMatch(result -> result.version() > 0)
                        ? freshness.everywhere().thenApply(confirmed -> outcome)
                        : CompletableFuture.completedFuture(outcome))
                : done;
    }

    @Override
    public CompletableFuture<List<byte[]>> call(List<Procedure.Call> wanted, Deadline deadline) {
        return Retry.until(
                deadline,
                () -> {
                    Member here = trusted();
                    PeerId known = here.leader();
                    if (here.leads()) {
                        return context.node()
                                .procedures()
                                .call(wanted, new Led())
                                .thenApply(Attempt::done);
                    }
                    return known == null || deadline.isOver()
                            ? CompletableFuture.completedFuture(Attempt.retry())
                            : calls.call(wanted, deadline).thenApply(Attempt::done);
                },
                calls::unanswered);
    }

    /** This shard, which this node leads, as procedures use it. */
    private final class Led implements Procedures.Shard {
        @Override
        public Replica replica() {
            Member here = trusted();
            if (!here.leads()) { // and turns are taken elsewhere
                throw new ServiceException(Reason.MOVED, "another node leads the shard by now; nothing was done");
            }
            return here.replica();
        }

        @Override
        public long now() {
            return LocalShard.this.now();
        }

        @Override
        public Turns turns() {
            return turns;
        }

        @Override
        public CompletableFuture<Outcome> execute(Transaction transaction) {
            return transaction.onlyReads()
                    ? get(transaction, Deadline.ofRequest(machine()))
                    : toLeader.execute(transaction, Deadline.ofRequest(machine()));
        }
    }

    /** Reads need no entry of the log, unless one has to say that a key has expired. */
    private CompletableFuture<Outcome> get(Transaction reads, Deadline deadline) {
        return upToDate(deadline).thenCompose(replica -> {
            Outcome outcome = replica.get(reads, 0);
            boolean isOver = outcome.results().stream().anyMatch(result -> isOver(result.value(), this::now))
                    || reads.requirements().stream()
                            .anyMatch(required -> isOver(replica.get(required.key()), this::now));
            return isOver
                    ? afterNow(deadline).thenApply(later -> later.get(reads, 0))
                    : CompletableFuture.completedFuture(outcome);
        });
    }

    /** Reads on a thread that may wait for the disk. */
    public <T> CompletableFuture<T> read(Consistency consistency, Function<Replica, T> read) {
        return read(consistency, read, Deadline.ofRequest(machine()));
    }

    private <T> CompletableFuture<T> read(Consistency consistency, Function<Replica, T> read, Deadline deadline) {
        return source(consistency, deadline).thenApplyAsync(read, context.node().workers());
    }

    private CompletableFuture<Replica> source(Consistency consistency, Deadline deadline) {
        return consistency == Consistency.ONE
                ? here(replica -> replica)
                : upToDate(deadline)
                        .thenCompose(replica -> now() - replica.time() > STALE_MILLIS
                                ? afterNow(deadline)
                                : CompletableFuture.completedFuture(replica));
    }

    @Override
    public Machine machine() {
        return context.node().machine();
    }

    @Override
    public Contact contact() {
        return toLeader.contact();
    }

    @Override
    public <T> CompletableFuture<T> ask(Question<T> question, Consistency consistency, Deadline deadline) {
        Executor on =
                question.readsAll() ? context.node().scans() : context.node().workers();
        return source(consistency, deadline).thenCompose(replica -> question.answer(replica, on));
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

    /** Looks what the data takes on the disk, which may take a while. */
    public synchronized long measure() {
        Stats.Space space = replica().stats().space();
        bytes = space.liveBytes();
        return space.diskBytes();
    }

    /**
     * How much data the group had when somebody looked last. 0 as long as the store may still have what was given away:
     * that must not look as if the group had to be divided again.
     */
    public long bytes() {
        return replica().slots().equals(cleaned) ? bytes : 0;
    }

    /**
     * Deletes what the group has given away, unless another one may still have to be made from it. Takes a while if
     * there is much.
     *
     * @param pause called after some hundred keys
     */
    public void deleteForeign(Runnable pause) {
        Replica replica = replica();
        Slots own = replica.slots();
        boolean areMade = replica.offspring().isEmpty();
        replica.deleteForeign(pause);
        if (areMade && !own.equals(cleaned)) {
            long unused = measure();
            cleaned = own;
        }
    }

    /** Says whether a member, which this node leads, has to be given a snapshot. */
    public void catchUp(boolean wanted) {
        catchingUp = wanted;
    }

    /** To be called once a second. */
    public void watch() {
        supervisor.watch(catchingUp);
        lookForMembership();
        context.node().workers().execute(this::recount);
        toLeader.checkContact();
        if (member().isAdding()) {
            // The engine may notice only at the next entry that the new node has all.
            var unused = toLeader.execute(TIME);
        }
        expiries.updateOffset(member());
        if (isMember && !member().hasFailed()) {
            freshness.checkLag(context.number() == GroupContext.HOME);
        }
    }

    private void recount() {
        try {
            expiries.correctNextBatch(member());
            replica().recount();
        } catch (StaveException | ServiceException e) {
            // The store is being opened again, and counts then.
        }
    }

    /** Frees what long values have left behind, if this node leads. To be called at intervals of minutes. */
    public void collect() {
        if (leads()) {
            replica().collect();
        }
    }

    /** Has another node lead before this one stops, or where it goes on; as {@link LeaderService#resign}. */
    public void resign(BooleanSupplier handOver, boolean stays) {
        try {
            service.resign(handOver, stays);
        } catch (ServiceException e) {
            // Its data is not to be trusted, and it leads nobody.
        }
    }

    @Override
    public void close() {
        closed = true;
        lookForMembership();
        supervisor.close();
    }
}
