package io.stave.server.cluster.group;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.RaftServiceFactory;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.option.BootstrapOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Message;
import io.stave.Stave;
import io.stave.server.cluster.NetworkTest;
import io.stave.server.cluster.TestNodes;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import io.stave.server.cluster.wire.TransferThrottle;
import io.stave.server.service.Attempt;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Verifies the assumptions that {@link JRaftInternals} makes about JRaft, on a node that belongs to no group. */
@Tag("long")
class JRaftInternalsTest {

    private static final PeerId SELF = new PeerId("127.0.0.1", 1);

    @TempDir
    Path directory;

    private GroupContext context;
    private PeerNetwork network;
    private Stave log;
    private NodeImpl node;

    @BeforeEach
    void start() throws Exception {
        context = GroupContext.of(
                1,
                directory,
                SELF,
                NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), ""),
                () -> {});
        network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"));
        log = Stave.open(directory.resolve("entries"));
        node = (NodeImpl) RaftServiceFactory.createRaftNode(context.name(), SELF);
        NodeManager.getInstance().addAddress(SELF.getEndpoint());
        RaftNodeOptions options = RaftNodeOptions.of(context, new RaftLog(log, 1), network, List::of);
        options.setFsm(ReplicaStateMachine.forBootstrap(directory));
        assertTrue(node.init(options));
    }

    @AfterEach
    void stop() throws Exception {
        node.shutdown();
        node.join();
        boolean unused = NodeManager.getInstance().removeAddress(SELF.getEndpoint());
        log.close();
        network.close();
    }

    @Test
    void proposalToANonLeaderIsRejectedAsRetryable() {
        Proposal proposal = new Proposal(new TransferThrottle(System::nanoTime));
        node.apply(new Task(ByteBuffer.allocate(1), proposal));
        assertEquals(
                Attempt.retry(),
                proposal.result().orTimeout(1, TimeUnit.MINUTES).join());
    }

    @Test
    void jraftStillUsesTheErrorMessagesThatStaveMatches() throws Exception {
        try (InputStream type = NodeImpl.class.getResourceAsStream("NodeImpl.class")) {
            String constants = new String(type.readAllBytes(), ISO_8859_1);
            for (String text : JRaftInternals.NOT_APPENDED) {
                assertTrue(constants.contains(text), text);
            }
        }
    }

    @Test
    void syntheticVoteRequestRaisesTheRaftTerm() {
        RequestVoteResponse response = (RequestVoteResponse) JRaftInternals.raiseTerm(node, context, 1L << 32);
        assertEquals(1L << 32, response.getTerm());
        assertEquals(State.STATE_FOLLOWER, node.getNodeState());
    }

    /** Sends the request through a server socket, as a peer would. */
    private boolean grantsPreVote(NodeImpl voter, long lastIndex) throws Exception {
        RequestVoteRequest request = RequestVoteRequest.newBuilder()
                .setGroupId(voter.getGroupId())
                .setServerId("127.0.0.1:3")
                .setPeerId(SELF.toString())
                .setTerm(100)
                .setLastLogTerm(1)
                .setLastLogIndex(lastIndex)
                .setPreVote(true)
                .build();
        Endpoint at = new Endpoint("127.0.0.1", NetworkTest.freePort());
        PeerServer listener = new PeerServer(network, at);
        listener.serveRaft();
        network.introduced(PeerId.parsePeer(request.getServerId()).getEndpoint());
        assertTrue(listener.init(null));
        try {
            CompletableFuture<Message> reply = new CompletableFuture<>();
            TestNodes.until(
                    () -> { // retry if a stall outlasts a connection timeout
                        CompletableFuture<Boolean> responded = new CompletableFuture<>();
                        network.call(
                                at,
                                request,
                                60_000,
                                (response, failure) ->
                                        responded.complete(response != null && reply.complete(response)));
                        return responded.join();
                    });
            return assertInstanceOf(RequestVoteResponse.class, reply.join()).getGranted();
        } finally {
            listener.shutdown();
        }
    }

    @Test
    void unknownCandidateGetsAPreVoteOnlyIfItsLogIsUpToDate() throws Exception {
        assertFalse(grantsPreVote(node, 10), "a node outside any group must not vote");
        node.shutdown();
        node.join();
        log.close();
        log = context.node().log().open();
        Stave.open(ReplicaStateMachine.data(directory)).close();
        RaftMember.bootstrap(context, new GroupMembers(List.of(SELF, new PeerId("127.0.0.1", 2)), List.of()), 5);
        node = (NodeImpl) RaftServiceFactory.createRaftNode(context.name(), SELF);
        RaftNodeOptions options = RaftNodeOptions.of(context, new RaftLog(log, 1), network, List::of);
        options.setFsm(new StateMachineAdapter() {
            @Override
            public void onApply(Iterator entries) {
                throw new AssertionError("no entry can commit without a leader");
            }

            @Override
            public boolean onSnapshotLoad(SnapshotReader reader) {
                return true;
            }
        });
        assertTrue(node.init(options));
        assertTrue(grantsPreVote(node, 10));
        assertFalse(grantsPreVote(node, 4), "the candidate's log is shorter");
    }

    @Test
    void raftGroupBootstrapLeaksNoThread() throws Exception {
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        BootstrapOptions options = new BootstrapOptions();
        options.setGroupId("founded");
        options.setGroupConf(new Configuration(List.of(SELF)));
        options.setFsm(ReplicaStateMachine.forBootstrap(directory));
        options.setServiceFactory(RaftNodeOptions.storage(new RaftLog(log, 2)));
        options.setLogUri("log");
        options.setRaftMetaUri(directory.resolve("other-votes").toString());
        assertTrue(JRaftInternals.bootstrap(options));
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (!before.contains(thread) && thread.getName().startsWith("JRaft-LogManager")) {
                thread.join(TimeUnit.MINUTES.toMillis(1));
                assertFalse(thread.isAlive());
            }
        }
    }

    @Test
    void electionTimeoutCanChangeAtRuntime() {
        JRaftInternals.setElectionMillis(node, 4_321, 10);
        assertEquals(4_321, node.getOptions().getElectionTimeoutMs());
        assertFalse(
                JRaftInternals.transferLeadership(node, PeerId.ANY_PEER, 100).isOk());
        assertEquals(4_321, node.getOptions().getElectionTimeoutMs());
    }
}
