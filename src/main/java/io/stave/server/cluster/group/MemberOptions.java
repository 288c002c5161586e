package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.DefaultJRaftServiceFactory;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.alipay.sofa.jraft.storage.LogStorage;
import com.alipay.sofa.jraft.storage.SnapshotStorage;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.wire.Network;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/** The options of a node of the engine, with the network that its messages take. */
public final class MemberOptions extends NodeOptions {

    /** After so long without a word of the leader a member of the group of all nodes wants to lead. */
    static final int ELECTION_MILLIS = 1_000;

    /**
     * The same in a shard. There may be many, each with a leader who has to say something every tenth of this; so
     * {@link Members} watches over their nodes, and has an election begin at once where one is lost.
     */
    private static final int SHARD_ELECTION_MILLIS = 10_000;

    /** The engine would have a pool of 80 threads for each group. */
    private static final int CALLBACK_THREADS = 3;

    /** A new voter has had the data as a learner, and lacks only the latest entries. */
    private static final long CATCH_UP_NANOS = TimeUnit.SECONDS.toNanos(20);

    private static final int CONNECT_MILLIS = 500;

    /**
     * A member that needs all data may take so long to get it. When the engine waits no more it ends the transfer, and
     * begins again with nothing; if the node is lost meanwhile, {@link Members} ends the call.
     */
    private static final int TRANSFER_MILLIS = Integer.MAX_VALUE;

    /** How often a snapshot is taken, if the log has grown by so many entries. */
    private static final int SNAPSHOT_SECONDS = 300;

    static final int SNAPSHOT_ENTRIES = 10_000;

    /** A node that was away is sent so many messages at a time; the engine's 256 of them would fill the memory. */
    private static final int MESSAGES_UNDER_WAY = 16;

    private final Network network;
    private final Supplier<List<PeerId>> members;
    private final int leaseMillis;
    private final AtomicLong snapshotBytes;

    /** When the replicas that are being added as voters are given up, by their names. */
    private final Map<String, Long> catchUpDeadlines = new ConcurrentHashMap<>();

    private MemberOptions(Network network, Supplier<List<PeerId>> members, int leaseMillis, AtomicLong snapshotBytes) {
        this.snapshotBytes = snapshotBytes;
        this.network = network;
        this.leaseMillis = leaseMillis;
        this.members = members;
    }

    static int electionMillis(GroupContext context) {
        return context.number() == GroupContext.HOME ? ELECTION_MILLIS : SHARD_ELECTION_MILLIS;
    }

    /**
     * Those of a node's part in a group.
     *
     * @param entries the log
     * @param members who they are now
     */
    public static MemberOptions of(
            GroupContext context, RaftLog entries, Network network, Supplier<List<PeerId>> members) {
        Path root = context.root();
        RaftOptions raft = new RaftOptions();
        // Else a power cut lets a node vote twice in a term.
        raft.setSyncMeta(true);
        raft.setReadOnlyOptions(ReadOnlyOption.ReadOnlySafe);
        raft.setMaxReplicatorInflightMsgs(MESSAGES_UNDER_WAY);
        // This is about who receives entries: the engine would wait up to 15 s for a thread of its own whenever a
        // connection ends, and that thread for the engine. Listener keeps their order instead.
        raft.setReplicatorPipeline(false);
        raft.setMaxLogsInMemoryBytes(Network.MOST_QUEUED);
        MemberOptions options =
                new MemberOptions(network, members, electionMillis(context) * 9 / 10, context.snapshotBytes());
        options.setRaftOptions(raft);
        options.setSnapshotThrottle(context.node().pace());
        options.setElectionTimeoutMs(ELECTION_MILLIS);
        options.setRpcProcessorThreadPoolSize(CALLBACK_THREADS);
        options.setRpcConnectTimeoutMs(CONNECT_MILLIS);
        options.setRpcInstallSnapshotTimeout(TRANSFER_MILLIS);
        options.setSnapshotIntervalSecs(SNAPSHOT_SECONDS);
        options.setSnapshotLogIndexMargin(SNAPSHOT_ENTRIES);
        // Else a node would vote that lacks up to 1,000 entries, which may be all, and the snapshot before them.
        options.setCatchupMargin(1);
        options.setDisableCli(true);
        options.setSharedElectionTimer(true);
        options.setSharedVoteTimer(true);
        options.setSharedStepDownTimer(true);
        options.setSharedSnapshotTimer(true);
        options.setSharedTimerPool(true);
        options.setLogUri("log");
        options.setRaftMetaUri(votes(root));
        options.setSnapshotUri(snapshots(root));
        options.setServiceFactory(new Storage(entries) {
            @Override
            public SnapshotStorage createSnapshotStorage(NodeOptions unused) {
                return new ReplicaSnapshots(
                        Path.of(snapshots(root)),
                        context.node().pace(),
                        raft,
                        context.node().workers(),
                        context::damaged);
            }
        });
        // The members are in the log or a snapshot. A node that has lost its disk has none, and votes on nothing.
        options.setInitialConf(new Configuration());
        return options;
    }

    static String votes(Path root) {
        return root.resolve("votes").toString();
    }

    static String snapshots(Path root) {
        return root.resolve("snapshots").toString();
    }

    static DefaultJRaftServiceFactory storage(RaftLog entries) {
        return new Storage(entries);
    }

    /** Has the log lie in a store of this node. */
    private static class Storage extends DefaultJRaftServiceFactory {

        private final RaftLog entries;

        Storage(RaftLog entries) {
            this.entries = entries;
        }

        @Override
        public LogStorage createLogStorage(String uri, RaftOptions unused) {
            return entries;
        }
    }

    /** The members that are to be reached at an address: more than one where a node has lost its disk. */
    List<PeerId> at(Endpoint address) {
        return members.get().stream()
                .filter(member -> member.getEndpoint().equals(address))
                .toList();
    }

    /** Counts a piece of a snapshot. */
    void received(int bytes) {
        long unused = snapshotBytes.addAndGet(bytes);
    }

    /**
     * Limits the time in which a new voter has to catch up. JRaft waits for as long as it answers heartbeats, and
     * refuses all other membership changes meanwhile, so after the deadline it is sent none.
     */
    void limitCatchUp(PeerId peer, CompletableFuture<?> added) {
        Long deadline = System.nanoTime() + CATCH_UP_NANOS;
        if (catchUpDeadlines.putIfAbsent(peer.toString(), deadline) == null) {
            var unused = added.whenComplete((done, failure) -> catchUpDeadlines.remove(peer.toString()));
        }
    }

    boolean isAbandoned(String peer) {
        Long deadline = catchUpDeadlines.get(peer);
        long overdue = deadline == null ? 0 : System.nanoTime() - deadline;
        // Only for a while: a voter that caught up at the last moment may be needed to commit the change.
        return overdue > 0 && overdue < CATCH_UP_NANOS + CATCH_UP_NANOS / 2;
    }

    Network network() {
        return network;
    }

    /** The same whatever the time for elections is set to meanwhile. */
    @Override
    public int getLeaderLeaseTimeoutMs() {
        return leaseMillis;
    }

    /** Nothing to check: the engine's own method needs a class of the transport that it brings. */
    @Override
    public void validate() {}
}
