package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.RaftServiceFactory;
import com.alipay.sofa.jraft.StateMachine;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.option.BootstrapOptions;
import io.stave.DiskRoom;
import io.stave.StoreHealth;
import io.stave.StoreListener;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.replica.Replica;
import io.stave.server.replica.TransactionLog;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** This node's member of one Raft group: its log, its replica and its JRaft node. A restart creates a new instance. */
public final class RaftMember implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int FAST_ELECTION_MILLIS = 100;

    /** The maximum random delay that JRaft adds to the election timeout to avoid split votes. */
    private static final int MAX_ELECTION_DELAY_MILLIS = 1_000;

    private static final int MAX_FAST_ELECTION_DELAY_MILLIS = 400;

    /** Log growth that triggers a snapshot at once. JRaft keeps the entries since the previous snapshot. */
    private static final long MAX_LOG_BYTES = 256L << 20;

    private static final long MAX_LOG_ENTRIES = 1_000_000;

    /** Applies while disk space is low. */
    private static final int SECONDS_BETWEEN_SNAPSHOTS = 10;

    /** Longer than an election takes. */
    private static final int MAX_LEADERLESS_SECONDS = 4;

    /** A leader whose disk stalls writes for this long transfers leadership. */
    private static final int STALL_TIMEOUT_MILLIS = 3_000;

    private final GroupContext context;
    private final RaftLog entries;
    private final Replica replica;
    private final ReplicaStateMachine stateMachine;
    private final NodeImpl node;
    private final PeerId self;
    private final ReadIndex readIndex;
    private final GroupEpoch epoch;
    private final Appender appender;

    /** The log position when the last snapshot started. */
    private long bytesBefore;

    private long entriesBefore;

    /** The number of new entries that a snapshot requires. */
    private int margin = RaftNodeOptions.SNAPSHOT_ENTRIES;

    private int snapshotTicks;
    private volatile boolean snapshotPinsGarbage;

    /** Whether a follower is waiting for a newer snapshot. */
    private final AtomicBoolean snapshotRequested = new AtomicBoolean();

    /** Seconds without a leader since this node was one; negative if another node was the last leader. */
    private int leaderlessSeconds = -1;

    /** The number of nodes being added. They need the entries that follow the snapshot they receive. */
    private final AtomicInteger joining = new AtomicInteger();

    /** Starts a member, like {@link RaftMember#start}. */
    public interface Starter {
        RaftMember start(GroupContext context, TransactionLog log, StoreListener listener, boolean takesPart);
    }

    RaftMember(
            GroupContext context, RaftLog entries, Replica replica, ReplicaStateMachine stateMachine, NodeImpl node) {
        this.context = context;
        this.entries = entries;
        this.replica = replica;
        this.stateMachine = stateMachine;
        this.node = node;
        this.self = context.self();
        this.readIndex = new ReadIndex(node);
        this.epoch = new GroupEpoch(context, entries, replica, stateMachine, node);
        this.appender = new Appender(context, replica, node, readIndex);
    }

    /**
     * Bootstraps a group from the data in this node's directory. The log starts after that data, so joining nodes
     * receive it as a snapshot. If several nodes bootstrap the same group, their data is identical.
     *
     * @param last the index of the last entry contained in the data
     */
    public static void bootstrap(GroupContext context, GroupMembers members, long last) throws InterruptedException {
        bootstrap(context, members, last, ReplicaStateMachine.forBootstrap(context.root()));
    }

    /** Bootstraps a child shard, whose files are linked from its parent's, without reading them. */
    public static void bootstrapChild(GroupContext context, GroupMembers members, long last, GroupContext parent)
            throws InterruptedException {
        bootstrap(context, members, last, ReplicaStateMachine.forBootstrap(context.root(), parent.root()));
    }

    private static void bootstrap(GroupContext context, GroupMembers members, long last, StateMachine firstSnapshot)
            throws InterruptedException {
        Path root = context.root();
        RaftLog entries = new RaftLog(context.node().log().open(), context.number());
        entries.deleteAll();
        BootstrapOptions options = new BootstrapOptions();
        options.setGroupId(context.name());
        options.setGroupConf(members.configuration());
        options.setLastLogIndex(last);
        options.setFsm(firstSnapshot);
        options.setServiceFactory(RaftNodeOptions.storage(entries));
        options.setLogUri("log");
        options.setRaftMetaUri(RaftNodeOptions.votes(root));
        options.setSnapshotUri(RaftNodeOptions.snapshots(root));
        if (!JRaftInternals.bootstrap(options)) {
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "cannot bootstrap " + GroupContext.displayName(context.number()) + " in " + root);
        }
    }

    /**
     * Opens the replica and starts the member.
     *
     * @param log commits the writes that chunked values need
     * @param listener receives the events of the data store
     * @param takesPart whether to start JRaft; if not, the member only reports its state
     */
    public static RaftMember start(
            GroupContext context, PeerNetwork network, TransactionLog log, StoreListener listener, boolean takesPart) {
        Path root = context.root();
        Replica replica = null;
        NodeImpl node = null;
        try {
            replica = new Replica(
                    options -> context.node()
                            .machine()
                            .openReplica(
                                    ReplicaStateMachine.data(root),
                                    context.node().withCompression(options.listener(listener))),
                    log,
                    context.node().workers(),
                    context.node().quotaShares());
            context.clock().applied(replica.time());
            NodeImpl starting = (NodeImpl) RaftServiceFactory.createRaftNode(context.name(), context.self());
            node = starting;
            RaftLog entries = context.node().log().of(context.number());
            entries.protectApplied(replica::applied);
            entries.onDamage(context.damage()::foundInLog);
            ReplicaStateMachine stateMachine =
                    new ReplicaStateMachine(context, replica, starting::getLastAppliedLogIndex);
            stateMachine.files().recover();
            if (takesPart) {
                RaftNodeOptions options = RaftNodeOptions.of(context, entries, network, () -> members(starting));
                options.setFsm(stateMachine);
                if (!starting.init(options)) {
                    throw new ServiceException(Reason.UNAVAILABLE, "cannot start the Raft member in " + root);
                }
                stateMachine.started();
                GroupEpoch.begin(starting, context);
                if (RaftNodeOptions.electionMillis(context) != RaftNodeOptions.ELECTION_MILLIS) {
                    // Not set before init, or a candidate would wait just as long before it retries.
                    starting.resetElectionTimeoutMs(RaftNodeOptions.electionMillis(context));
                }
            }
            return new RaftMember(context, entries, replica, stateMachine, starting);
        } catch (RuntimeException e) {
            close(replica, node);
            throw e;
        }
    }

    public PeerId self() {
        return self;
    }

    public Replica replica() {
        return replica;
    }

    public GroupEpoch epoch() {
        return epoch;
    }

    /**
     * The last applied log index. The latest entries may be internal to JRaft, which the replica learns of only at a
     * snapshot; and after a restart the replica is ahead of JRaft.
     */
    public long applied() {
        try {
            return Math.max(replica.applied(), node.getLastAppliedLogIndex());
        } catch (IllegalStateException e) {
            return replica.applied(); // JRaft has stopped or was never started.
        }
    }

    /** Whether a leader has tried to overwrite entries that this node has applied. */
    public boolean hasDiverged() {
        return entries.hasDiverged();
    }

    /** The age of the last applied entry, in log time. */
    public long lagMillis() {
        return Math.max(0, context.clock().entryTime() - replica.time());
    }

    /** Whether an error has stopped JRaft, so that the member must be restarted from disk. */
    public boolean hasFailed() {
        return node.getNodeState() == State.STATE_ERROR;
    }

    /** Why this member is not working; empty if it is. */
    public String problem() {
        if (hasFailed()) {
            return entries.failure().isEmpty() ? stateMachine.failure() : entries.failure();
        }
        long millis = stalledMillis();
        return millis < STALL_TIMEOUT_MILLIS ? "" : "its disk has stalled a write for " + millis / 1_000 + " s";
    }

    /** Whether the member failed for lack of disk space, and would fail again. */
    public boolean lacksSpace() {
        return lacksSpace(context.node().log().health()) || lacksSpace(replica.health());
    }

    private static boolean lacksSpace(StoreHealth store) {
        DiskRoom disk = store.disk();
        return store.writable() && disk != null && disk.level() != DiskRoom.Level.AMPLE;
    }

    private long stalledMillis() {
        return Math.max(entries.appendingMillis(), stateMachine.applyingMillis());
    }

    public boolean isLeader() {
        return node.isLeader(false);
    }

    /** The leader, as far as this node knows. */
    public @Nullable PeerId leader() {
        if (isLeader()) {
            return self;
        }
        PeerId known = context.leadership().leader();
        return self.equals(known) ? null : known;
    }

    /**
     * Whether this node is the leader or is being replicated to by one. In contrast, even a removed node knows the
     * {@link #leader()}, because it polls its peers.
     */
    public boolean hasLeader() {
        return node.getLeaderId() != null;
    }

    /** The voters, followed by the learners. */
    public List<PeerId> members() {
        return members(node);
    }

    private static List<PeerId> members(NodeImpl node) {
        Configuration known = configuration(node);
        List<PeerId> members = known.listPeers();
        members.addAll(known.getLearners());
        return members;
    }

    private static Configuration configuration(NodeImpl node) {
        Configuration known = node.getCurrentConf();
        return known == null ? new Configuration() : known;
    }

    public List<PeerId> voters() {
        return configuration(node).listPeers();
    }

    public List<PeerId> learners() {
        return configuration(node).listLearners();
    }

    public boolean isVoter() {
        return configuration(node).contains(self);
    }

    /** The number of entries in the log. */
    public long logEntries() {
        return entries.getLastLogIndex() - entries.getFirstLogIndex() + 1;
    }

    /** The last log index, which may be covered by a snapshot. */
    public long lastEntry() {
        return entries.getLastLogIndex();
    }

    /** The first index still in the log. A follower that is further behind needs a snapshot. */
    public long firstEntry() {
        return entries.getFirstLogIndex();
    }

    /**
     * Called once per second. Takes a snapshot if the log has grown long, disk space is low, or the last snapshot lacks
     * digests.
     *
     * @param catchingUp whether a member is receiving a snapshot; a new one would truncate the entries it needs next
     */
    public void compactLog(boolean catchingUp) {
        boolean shortOfSpace = context.space().isLow();
        // The snapshot after a child shard's first one truncates nothing.
        boolean urgent = shortOfSpace || stateMachine.snapshotLacksDigests();
        boolean wait = (catchingUp || joining.get() > 0) && !urgent;
        long bytes = entries.appended();
        long index = entries.getLastLogIndex();
        boolean requested = snapshotRequested.getAndSet(false);
        boolean now = urgent
                ? snapshotTicks++ % SECONDS_BETWEEN_SNAPSHOTS == 0
                : !wait
                        && (requested
                                || bytes - bytesBefore > MAX_LOG_BYTES
                                || index - entriesBefore > MAX_LOG_ENTRIES);
        // The margin also governs JRaft's periodic snapshots.
        int next =
                wait ? Integer.MAX_VALUE : now || urgent || snapshotPinsGarbage ? 0 : RaftNodeOptions.SNAPSHOT_ENTRIES;
        if (next != margin) {
            margin = next;
            node.getOptions().setSnapshotLogIndexMargin(next);
        }
        if (now) {
            bytesBefore = bytes;
            entriesBefore = index;
            snapshot();
        }
    }

    /**
     * Returns whether the latest snapshot includes an entry after this one. If not, the next tick starts a snapshot.
     */
    public boolean offerSnapshotAfter(long index) {
        try {
            boolean isNewEnough = ReplicaSnapshots.lastIndex(context.root()) > index;
            if (!isNewEnough) {
                snapshotRequested.set(true);
            }
            return isNewEnough;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Starts a snapshot, however few entries there are since the last. */
    public void snapshot() {
        margin = 0;
        node.getOptions().setSnapshotLogIndexMargin(0);
        node.snapshot(status -> {});
    }

    /** Returns whether the snapshot keeps much deleted data on disk. If so, one new entry makes a periodic one due. */
    public boolean checkSnapshotGarbage() {
        snapshotPinsGarbage = files().snapshotPinsGarbage();
        return snapshotPinsGarbage;
    }

    /**
     * Called once per second to work around a JRaft bug. If a sole voter loses leadership while adding a second one,
     * JRaft believes forever that there is a leader and holds no election. Raising the term resets that. In a larger
     * group it would depose a working leader.
     */
    public void restartStuckElection() {
        if (isLeader()) {
            leaderlessSeconds = 0;
        } else if (hasLeader()) {
            leaderlessSeconds = -1;
        } else if (leaderlessSeconds >= 0 && voters().size() <= 2 && ++leaderlessSeconds > MAX_LEADERLESS_SECONDS) {
            leaderlessSeconds = 0;
            var unused =
                    JRaftInternals.raiseTerm(node, context, context.leadership().term() + 1);
        }
    }

    /** Creates copies of the applied data. */
    public ReplicaFiles files() {
        return stateMachine.files();
    }

    /**
     * Makes this node campaign at once. A new group, or one whose leader is known to be down, need not wait for the
     * election timeout. Each further call doubles the timeout, because with distant nodes or slow disks no leader
     * survives a short one.
     */
    public void campaign() {
        int millis = node.getOptions().getElectionTimeoutMs();
        int next = isCampaigning() ? Math.min(2 * millis, RaftNodeOptions.ELECTION_MILLIS) : FAST_ELECTION_MILLIS;
        // A leader would apply the short timeout to itself and step down.
        if (node.getNodeState() == State.STATE_FOLLOWER && next != millis) {
            JRaftInternals.setElectionMillis(node, next, MAX_FAST_ELECTION_DELAY_MILLIS);
        }
    }

    /** Whether the election timeout is currently shortened. */
    public boolean isCampaigning() {
        return node.getOptions().getElectionTimeoutMs() < RaftNodeOptions.electionMillis(context);
    }

    /** Restores the normal election timeout once there is a leader. */
    public void endCampaign() {
        int normal = RaftNodeOptions.electionMillis(context);
        // The options are null if JRaft was never started, as on a permanently stopped node.
        if (node.getOptions() != null && node.getOptions().getElectionTimeoutMs() != normal && hasLeader()) {
            JRaftInternals.setElectionMillis(node, normal, MAX_ELECTION_DELAY_MILLIS);
        }
    }

    /** Transfers leadership if the local disk is stalling writes that the other members could commit without it. */
    public void stepDownIfStalled() {
        long millis = stalledMillis();
        if (millis > STALL_TIMEOUT_MILLIS && isLeader()) {
            boolean unused =
                    transferLeadership(PeerId.ANY_PEER, "its disk has stalled a write for " + millis / 1_000 + " s");
        }
    }

    /** Starts a leadership transfer; returns whether there is an eligible target. */
    public boolean transferLeadership(PeerId to, String why) {
        // If the target has not taken over within this time, this node accepts writes again.
        Status status = JRaftInternals.transferLeadership(node, to, RaftNodeOptions.ELECTION_MILLIS);
        LOG.log(
                context.number() == GroupContext.HOME ? Level.WARNING : Level.DEBUG,
                "this node is transferring leadership of " + GroupContext.displayName(context.number()) + " because "
                        + why + (status.isOk() ? "" : "; no peer can take over yet: " + status.getErrorMsg()));
        return status.isOk();
    }

    /** Appends a transaction to the log; see {@link Appender#append}. */
    public CompletableFuture<Attempt<Outcome>> append(byte[] encoded, ServiceTransaction transaction) {
        return isLeader() && epoch.ensureVersionsRaised()
                ? appender.append(encoded, transaction)
                : CompletableFuture.completedFuture(Attempt.retry());
    }

    /** Completes when the replica has applied every write acknowledged before this call, by any node (ReadIndex). */
    public CompletableFuture<Replica> upToDate() {
        return readIndex.reached().thenApply(reached -> replica);
    }

    /** Adds a voter, once it has caught up. */
    public CompletableFuture<@Nullable Void> add(PeerId peer) {
        joining.incrementAndGet();
        CompletableFuture<@Nullable Void> change = change(done -> node.addPeer(peer, done));
        if (node.getOptions() instanceof RaftNodeOptions options) {
            options.limitCatchUp(peer, change);
        }
        return change.whenComplete((added, failure) -> joining.decrementAndGet());
    }

    /** {@return the bytes of snapshots and entries that this replica has received, as a measure of its progress} */
    public long receivedBytes() {
        return context.snapshotBytes().get() + entries.appended();
    }

    /** Whether a voter is being added. */
    public boolean isAdding() {
        return joining.get() > 0;
    }

    /** Adds a learner, without waiting for it to catch up. */
    public CompletableFuture<@Nullable Void> addLearner(PeerId peer) {
        return change(done -> node.addLearners(List.of(peer), done));
    }

    /**
     * Removes a voter or learner. If two voters would remain, both must respond first: JRaft cannot roll the change
     * back, and the group would lose quorum if one of them had just failed.
     */
    public CompletableFuture<@Nullable Void> remove(PeerId peer) {
        List<PeerId> left = voters();
        if (!left.remove(peer)) {
            return change(done -> node.removeLearners(List.of(peer), done));
        }
        CompletableFuture<?> response = left.size() == 2
                ? CompletableFuture.allOf(ping(left.get(0)), ping(left.get(1)))
                : CompletableFuture.completedFuture(null);
        return response.thenCompose(both -> change(done -> node.removePeer(peer, done)));
    }

    private CompletableFuture<@Nullable Void> ping(PeerId voter) {
        return voter.equals(self)
                ? CompletableFuture.completedFuture(null)
                : change(done -> JRaftInternals.ping(node, context, voter, STALL_TIMEOUT_MILLIS, done));
    }

    private static CompletableFuture<@Nullable Void> change(Consumer<Closure> call) {
        CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
        try {
            call.accept(status -> {
                if (status.isOk()) {
                    done.complete(null);
                } else {
                    done.completeExceptionally(new ServiceException(
                            Reason.UNAVAILABLE, "membership change failed: " + status.getErrorMsg()));
                }
            });
        } catch (IllegalArgumentException e) {
            // The caller's view is stale: the node has already been added or removed.
            done.completeExceptionally(
                    new ServiceException(Reason.UNAVAILABLE, "membership change failed: " + e.getMessage()));
        }
        return done;
    }

    /** The health of the data store or, if that is ready, of the log store. */
    public StoreHealth health() {
        StoreHealth data = replica.health();
        return data.ready() ? context.node().log().health() : data;
    }

    /** Stops participating in the group. The stores stay open to report their state. */
    public void stop() {
        node.shutdown();
    }

    @Override
    public void close() {
        close(replica, node);
    }

    private static void close(@Nullable Replica replica, @Nullable NodeImpl node) {
        if (node != null) {
            node.shutdown();
            try {
                node.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        if (replica != null) {
            replica.close();
        }
    }
}
