package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.RaftServiceFactory;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.option.BootstrapOptions;
import io.stave.DiskRoom;
import io.stave.StoreHealth;
import io.stave.StoreListener;
import io.stave.server.cluster.wire.Network;
import io.stave.server.replica.Log;
import io.stave.server.replica.Replica;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A node's part in the group that holds the data, from one start to the next: the log, the replica and the engine. */
public final class Member implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int HURRY_MILLIS = 100;

    /** By so much the engine delays elections at random, so that nodes do not stand against each other. */
    private static final int MOST_DELAY_MILLIS = 1_000;

    private static final int MOST_HURRIED_DELAY_MILLIS = 400;

    /** One is taken at once when the log has grown by so much: the engine keeps what comes after the last but one. */
    private static final long MOST_BYTES = 256L << 20;

    private static final long MOST_ENTRIES = 1_000_000;

    /** While the disk is short of space. */
    private static final int SECONDS_BETWEEN_SNAPSHOTS = 10;

    /** Elections take less. */
    private static final int MOST_UNLED_SECONDS = 4;

    /** A leader whose disk holds up writes for so long has another node lead. */
    private static final int PATIENCE_MILLIS = 3_000;

    private final GroupContext context;
    private final RaftLog entries;
    private final Replica replica;
    private final ReplicaMachine machine;
    private final NodeImpl node;
    private final PeerId self;
    private final ReadIndex readIndex;
    private final GroupEpoch epoch;
    private final Appender appender;

    /** How long the log was when the last snapshot was begun. */
    private long bytesBefore;

    private long entriesBefore;

    /** By how many entries the log has to have grown for a snapshot. */
    private int margin = MemberOptions.SNAPSHOT_ENTRIES;

    private int shortFor;

    /** For how many seconds nobody leads since this node did; negative if another one has led last. */
    private int unledSeconds = -1;

    /** How many nodes are being added, which have to find the entries that follow the snapshot they are given. */
    private final AtomicInteger joining = new AtomicInteger();

    /** Starts one, as {@link Member#start}. */
    public interface Starter {
        Member start(GroupContext context, Log log, StoreListener listener, boolean takesPart);
    }

    Member(GroupContext context, RaftLog entries, Replica replica, ReplicaMachine machine, NodeImpl node) {
        this.context = context;
        this.entries = entries;
        this.replica = replica;
        this.machine = machine;
        this.node = node;
        this.self = context.self();
        this.readIndex = new ReadIndex(node);
        this.epoch = new GroupEpoch(context, entries, replica, machine, node);
        this.appender = new Appender(context, replica, node, readIndex);
    }

    /**
     * Founds a group, with the data that this node's directory has. The log begins behind it, so that whoever joins
     * gets it as a snapshot. Where several nodes do so for one group, their data is the same.
     *
     * @param last the index of the last entry that the data has
     */
    public static void found(GroupContext context, Configuration members, long last) throws InterruptedException {
        Path root = context.root();
        RaftLog entries = new RaftLog(context.node().log().open(), context.number());
        entries.forget();
        BootstrapOptions options = new BootstrapOptions();
        options.setGroupId(context.name());
        options.setGroupConf(members);
        options.setLastLogIndex(last);
        options.setFsm(ReplicaMachine.founding(root));
        options.setServiceFactory(MemberOptions.storage(entries));
        options.setLogUri("log");
        options.setRaftMetaUri(MemberOptions.votes(root));
        options.setSnapshotUri(MemberOptions.snapshots(root));
        if (!JRaftInternals.bootstrap(options)) {
            throw new ServiceException(
                    Reason.UNAVAILABLE, GroupContext.title(context.number()) + " cannot be founded in " + root);
        }
    }

    /**
     * Starts this node's part.
     *
     * @param network the way to the others
     * @param log carries out what long values need, through the log
     * @param listener hears what happens in the store with the data
     * @param takesPart whether the engine is started too; if not, this only shows how things are
     */
    public static Member start(
            GroupContext context, Network network, Log log, StoreListener listener, boolean takesPart) {
        Path root = context.root();
        Replica replica = null;
        NodeImpl node = null;
        try {
            replica = new Replica(
                    ReplicaMachine.data(root),
                    log,
                    context.node().workers(),
                    listener,
                    context.node().quotas());
            context.clock().applied(replica.time());
            NodeImpl starting = (NodeImpl) RaftServiceFactory.createRaftNode(context.name(), context.self());
            node = starting;
            RaftLog entries = context.node().log().of(context.number());
            entries.keep(replica::applied);
            entries.onDamage(context::damaged);
            ReplicaMachine machine = new ReplicaMachine(context, replica, starting::getLastAppliedLogIndex);
            if (takesPart) {
                MemberOptions options = MemberOptions.of(context, entries, network, () -> members(starting));
                options.setFsm(machine);
                if (!starting.init(options)) {
                    throw new ServiceException(
                            Reason.UNAVAILABLE, "this node's part of the cluster in " + root + " cannot be opened");
                }
                machine.started();
                GroupEpoch.begin(starting, context);
                if (MemberOptions.electionMillis(context) != MemberOptions.ELECTION_MILLIS) {
                    // Not from the beginning, for who stands for election would wait as long before he tries again.
                    starting.resetElectionTimeoutMs(MemberOptions.electionMillis(context));
                }
            }
            return new Member(context, entries, replica, machine, starting);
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
     * The index of the last entry of the log that this node has applied. The last ones may be the engine's own, of
     * which the replica hears only when it is copied; and after a start the replica is ahead of the engine.
     */
    public long applied() {
        try {
            return Math.max(replica.applied(), node.getLastAppliedLogIndex());
        } catch (IllegalStateException e) {
            return replica.applied(); // The engine has stopped, or takes no part.
        }
    }

    /** Whether a leader wanted to replace what this node has applied. */
    public boolean isContradicted() {
        return entries.isContradicted();
    }

    /** For how many milliseconds nothing has come into the log that this node has applied. */
    public long behindMillis() {
        return Math.max(0, context.clock().ofEntry() - replica.time());
    }

    /** Whether an error has stopped the engine, so that it has to be started again, from what is on the disk. */
    public boolean hasFailed() {
        return node.getNodeState() == State.STATE_ERROR;
    }

    /** What keeps this node from its work; empty if nothing does. */
    public String problem() {
        if (hasFailed()) {
            return entries.failure().isEmpty() ? machine.failure() : entries.failure();
        }
        long millis = heldUpMillis();
        return millis < PATIENCE_MILLIS ? "" : "its disk has not taken a write for " + millis / 1_000 + " s";
    }

    /** Whether it has failed for want of space, and would again. */
    public boolean lacksSpace() {
        return lacksSpace(context.node().log().health()) || lacksSpace(replica.health());
    }

    private static boolean lacksSpace(StoreHealth store) {
        DiskRoom disk = store.disk();
        return store.writable() && disk != null && disk.level() != DiskRoom.Level.AMPLE;
    }

    private long heldUpMillis() {
        return Math.max(entries.appendingMillis(), machine.applyingMillis());
    }

    public boolean leads() {
        return node.isLeader(false);
    }

    /** Who leads, as far as this node knows. */
    public @Nullable PeerId leader() {
        if (leads()) {
            return self;
        }
        PeerId known = context.leadership().leader();
        return self.equals(known) ? null : known;
    }

    /**
     * Whether it leads, or a leader sends it entries. {@link #leader()} is also known to a node that was removed, for
     * it asks the others.
     */
    public boolean isLed() {
        return node.getLeaderId() != null;
    }

    /** Who is in the group: first those that vote, then the others, who only have the data. */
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

    /** Those whose majority decides. */
    public List<PeerId> voters() {
        return configuration(node).listPeers();
    }

    /** Those who only have the data. */
    public List<PeerId> learners() {
        return configuration(node).listLearners();
    }

    public boolean votes() {
        return configuration(node).contains(self);
    }

    /** The entries that the log has. */
    public long logEntries() {
        return entries.getLastLogIndex() - entries.getFirstLogIndex() + 1;
    }

    /** The index of the last entry of the log, or of the snapshot that has taken its place. */
    public long lastEntry() {
        return entries.getLastLogIndex();
    }

    /** The first entry that a node can still be sent; one that has less needs a snapshot. */
    public long firstEntry() {
        return entries.getFirstLogIndex();
    }

    /**
     * To be called once a second: takes a snapshot where the log has grown long, the disk is short of space, or the
     * last one is a copy that shares no files with the data.
     *
     * @param catchingUp whether a member is being given a snapshot. Another one would cut off the entries that follow
     *     it
     */
    public void shortenLog(boolean catchingUp) {
        boolean shortOfSpace = context.space().isShort();
        boolean wait = (catchingUp || joining.get() > 0) && !shortOfSpace;
        long bytes = entries.appended();
        long index = entries.getLastLogIndex();
        boolean frees = shortOfSpace || machine.hasCopy();
        boolean now = frees && !wait
                ? shortFor++ % SECONDS_BETWEEN_SNAPSHOTS == 0
                : !wait && (bytes - bytesBefore > MOST_BYTES || index - entriesBefore > MOST_ENTRIES);
        // The engine looks at it for snapshots of its own, too.
        int next = wait ? Integer.MAX_VALUE : now || frees ? 0 : MemberOptions.SNAPSHOT_ENTRIES;
        if (next != margin) {
            margin = next;
            node.getOptions().setSnapshotLogIndexMargin(next);
        }
        if (now) {
            bytesBefore = bytes;
            entriesBefore = index;
            node.snapshot(status -> {});
        }
    }

    /**
     * To be called once a second. When the only member loses the lead while it takes in a second one, the engine
     * believes for ever that somebody leads, and nobody is elected. A higher term has it look again; in a larger group
     * it would end the lead of another node.
     */
    public void standAgain() {
        if (leads()) {
            unledSeconds = 0;
        } else if (isLed()) {
            unledSeconds = -1;
        } else if (unledSeconds >= 0 && voters().size() <= 2 && ++unledSeconds > MOST_UNLED_SECONDS) {
            unledSeconds = 0;
            var unused =
                    JRaftInternals.raiseTerm(node, context, context.leadership().term() + 1);
        }
    }

    /** Copies of the data, with all that is applied. */
    public ReplicaFiles files() {
        return machine.files();
    }

    /**
     * Has this node try to lead at once: a group that has just begun has no leader whose silence would have to be
     * awaited, and one whose leader is known to be lost need not wait either. Each further call takes twice the time,
     * for with far nodes or slow disks nobody stays elected at first.
     */
    public void lead() {
        int millis = node.getOptions().getElectionTimeoutMs();
        int next = triesToLead() ? Math.min(2 * millis, MemberOptions.ELECTION_MILLIS) : HURRY_MILLIS;
        // One that leads would take it for its own time, and step down.
        if (node.getNodeState() == State.STATE_FOLLOWER && next != millis) {
            JRaftInternals.setElectionMillis(node, next, MOST_HURRIED_DELAY_MILLIS);
        }
    }

    /** Whether it waits for no leader any more. */
    public boolean triesToLead() {
        return node.getOptions().getElectionTimeoutMs() < MemberOptions.electionMillis(context);
    }

    /** Ends the hurry, for a node leads. */
    public void rest() {
        int normal = MemberOptions.electionMillis(context);
        // An engine that was never started, as on a node that is stopped for good, has no options.
        if (node.getOptions() != null && node.getOptions().getElectionTimeoutMs() != normal && isLed()) {
            JRaftInternals.setElectionMillis(node, normal, MOST_DELAY_MILLIS);
        }
    }

    /** Has another node lead if the disk holds up writes, which the others can do without it. */
    public void resignIfHeldUp() {
        long millis = heldUpMillis();
        if (millis > PATIENCE_MILLIS && leads()) {
            boolean unused = handOver(PeerId.ANY_PEER, "its disk has not taken a write for " + millis / 1_000 + " s");
        }
    }

    /** Has another node lead; returns whether there is one that can. */
    public boolean handOver(PeerId to, String why) {
        // If the other one does not take over in this time, this one takes writes again.
        Status status = JRaftInternals.transferLead(node, to, MemberOptions.ELECTION_MILLIS);
        LOG.log(
                context.number() == GroupContext.HOME ? Level.WARNING : Level.DEBUG,
                "this node gives up the lead of " + GroupContext.title(context.number()) + ", for " + why
                        + (status.isOk() ? "" : "; no other can take it yet: " + status.getErrorMsg()));
        return status.isOk();
    }

    /** Appends a transaction to the log, as {@link Appender#append}. */
    public CompletableFuture<Attempt<Outcome>> append(byte[] encoded, Transaction transaction) {
        return leads() && epoch.hasNewVersions()
                ? appender.append(encoded, transaction)
                : CompletableFuture.completedFuture(Attempt.retry());
    }

    /** Completes when the replica has all that was acknowledged before this call, wherever. */
    public CompletableFuture<Replica> upToDate() {
        return readIndex.reached().thenApply(reached -> replica);
    }

    /** Takes a node into the group as one that votes, when it has all data. */
    public CompletableFuture<@Nullable Void> add(PeerId peer) {
        joining.incrementAndGet();
        CompletableFuture<@Nullable Void> change = change(done -> node.addPeer(peer, done));
        if (node.getOptions() instanceof MemberOptions options) {
            options.limitCatchUp(peer, change);
        }
        return change.whenComplete((added, failure) -> joining.decrementAndGet());
    }

    /** {@return the bytes of snapshots and entries that this replica has received, as a measure of its progress} */
    public long receivedBytes() {
        return context.snapshotBytes().get() + entries.appended();
    }

    /** Whether a node is being taken in. */
    public boolean isAdding() {
        return joining.get() > 0;
    }

    /** Takes a node into the group at once as one that does not vote, and only gets the data. */
    public CompletableFuture<@Nullable Void> addLearner(PeerId peer) {
        return change(done -> node.addLearners(List.of(peer), done));
    }

    /**
     * Takes a node out of the group, whether it votes or not. If two voters are left, both have to answer first: the
     * engine cannot take the change back, and the group would stand still without one that has just failed.
     */
    public CompletableFuture<@Nullable Void> remove(PeerId peer) {
        List<PeerId> left = voters();
        if (!left.remove(peer)) {
            return change(done -> node.removeLearners(List.of(peer), done));
        }
        CompletableFuture<?> answered = left.size() == 2
                ? CompletableFuture.allOf(ping(left.get(0)), ping(left.get(1)))
                : CompletableFuture.completedFuture(null);
        return answered.thenCompose(both -> change(done -> node.removePeer(peer, done)));
    }

    private CompletableFuture<@Nullable Void> ping(PeerId voter) {
        return voter.equals(self)
                ? CompletableFuture.completedFuture(null)
                : change(done -> JRaftInternals.ping(node, context, voter, PATIENCE_MILLIS, done));
    }

    private static CompletableFuture<@Nullable Void> change(Consumer<Closure> call) {
        CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
        try {
            call.accept(status -> {
                if (status.isOk()) {
                    done.complete(null);
                } else {
                    done.completeExceptionally(
                            new ServiceException(Reason.UNAVAILABLE, "not done: " + status.getErrorMsg()));
                }
            });
        } catch (IllegalArgumentException e) {
            // Whoever asks has old news: the node is in the group already, or has left it.
            done.completeExceptionally(new ServiceException(Reason.UNAVAILABLE, "not done: " + e.getMessage()));
        }
        return done;
    }

    /** How the worse of both stores is. */
    public StoreHealth health() {
        StoreHealth data = replica.health();
        return data.ready() ? context.node().log().health() : data;
    }

    /** Takes no part any more; the stores stay open, to show how they are. */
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
