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
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.wire.FollowerMode;
import io.stave.server.cluster.wire.PeerNetwork;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** The options of a JRaft node, extended with the network that carries its messages. */
public final class RaftNodeOptions extends NodeOptions implements FollowerMode.Source {

    /** The election timeout of the home group. */
    static final int ELECTION_MILLIS = 1_000;

    /**
     * The election timeout of a shard. It is long because there may be many shards, each sending ten heartbeats per
     * timeout. {@link PeerMonitor} monitors the nodes instead, and triggers an election as soon as a leader's node is
     * down.
     */
    private static final int SHARD_ELECTION_MILLIS = 10_000;

    /** JRaft's default is 80 threads per group. */
    private static final int CALLBACK_THREADS = 3;

    /** A new voter was a learner before, so it lacks only the latest entries. */
    private static final long CATCH_UP_NANOS = TimeUnit.SECONDS.toNanos(20);

    private static final int CONNECT_TIMEOUT_MILLIS = 500;

    /**
     * Effectively unlimited, because on a timeout JRaft aborts the transfer and starts from scratch. If the receiver
     * goes down, {@link PeerMonitor} cancels the call.
     */
    private static final int INSTALL_SNAPSHOT_TIMEOUT_MILLIS = Integer.MAX_VALUE;

    /** The snapshot interval, provided that the log has grown by {@link #SNAPSHOT_ENTRIES}. */
    private static final int SNAPSHOT_SECONDS = 300;

    static final int SNAPSHOT_ENTRIES = 10_000;

    /** Per follower. JRaft's default of 256 would exhaust memory while a follower catches up. */
    private static final int MAX_IN_FLIGHT_MESSAGES = 16;

    private final PeerNetwork network;
    private final Supplier<List<PeerId>> members;
    private final int leaseMillis;
    private final GroupContext context;

    /** The deadlines of voters being added, by peer id. */
    private final Map<String, Long> catchUpDeadlines = new ConcurrentHashMap<>();

    private RaftNodeOptions(GroupContext context, PeerNetwork network, Supplier<List<PeerId>> members) {
        this.context = context;
        this.network = network;
        this.leaseMillis = electionMillis(context) * 9 / 10;
        this.members = members;
    }

    static int electionMillis(GroupContext context) {
        return context.number() == GroupContext.HOME ? ELECTION_MILLIS : SHARD_ELECTION_MILLIS;
    }

    /**
     * Creates the options for one group member.
     *
     * @param members supplies the current members
     */
    public static RaftNodeOptions of(
            GroupContext context, RaftLog entries, PeerNetwork network, Supplier<List<PeerId>> members) {
        Path root = context.root();
        RaftOptions raft = new RaftOptions();
        // Otherwise a node could vote twice in one term after a power failure.
        raft.setSyncMeta(true);
        raft.setReadOnlyOptions(ReadOnlyOption.ReadOnlySafe);
        raft.setMaxReplicatorInflightMsgs(MAX_IN_FLIGHT_MESSAGES);
        // This affects the receiver: whenever a connection closes, JRaft would wait up to 15 s for one of its threads,
        // which in turn waits for JRaft. Listener preserves the order of entries instead.
        raft.setReplicatorPipeline(false);
        raft.setMaxLogsInMemoryBytes(PeerNetwork.MAX_QUEUE_BYTES);
        RaftNodeOptions options = new RaftNodeOptions(context, network, members);
        options.setRaftOptions(raft);
        options.setSnapshotThrottle(context.node().throttle());
        options.setElectionTimeoutMs(ELECTION_MILLIS);
        options.setRpcProcessorThreadPoolSize(CALLBACK_THREADS);
        options.setRpcConnectTimeoutMs(CONNECT_TIMEOUT_MILLIS);
        options.setRpcInstallSnapshotTimeout(INSTALL_SNAPSHOT_TIMEOUT_MILLIS);
        options.setSnapshotIntervalSecs(SNAPSHOT_SECONDS);
        options.setSnapshotLogIndexMargin(SNAPSHOT_ENTRIES);
        // By default a node could become a voter while up to 1,000 entries behind, which may be the whole log and its
        // snapshot.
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
                        context.node().throttle(),
                        raft,
                        context.node().maintenance(),
                        context.damage()::foundInData);
            }
        });
        // The configuration comes from the log or a snapshot. A node that has lost its disk has none, so it does not
        // vote.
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

    /** Makes JRaft use a {@link RaftLog}. */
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

    /** The members at an address. There are several if a node has rejoined after losing its disk. */
    List<PeerId> membersAt(Endpoint address) {
        return members.get().stream()
                .filter(member -> member.getEndpoint().equals(address))
                .toList();
    }

    /** Counts a received snapshot chunk. */
    void received(int bytes) {
        long unused = context.snapshotBytes().addAndGet(bytes);
    }

    /**
     * Limits how long a new voter may take to catch up. JRaft waits as long as it responds to heartbeats, and rejects
     * all other membership changes meanwhile, so after the deadline it is sent no heartbeats.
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

    @Override
    public FollowerMode followerMode(long term) {
        return context.damage().followerMode(term);
    }

    PeerNetwork network() {
        return network;
    }

    /** Fixed, even while the election timeout is changed. */
    @Override
    public int getLeaderLeaseTimeoutMs() {
        return leaseMillis;
    }

    /** Does nothing: JRaft's validation needs a class from its default transport. */
    @Override
    public void validate() {}
}
