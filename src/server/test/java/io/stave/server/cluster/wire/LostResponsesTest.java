package io.stave.server.cluster.wire;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.RaftServiceFactory;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.alipay.sofa.jraft.rpc.impl.core.AppendEntriesRequestProcessor;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.stave.Stave;
import io.stave.server.cluster.NetworkTest;
import io.stave.server.cluster.TestNodes;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftLog;
import io.stave.server.cluster.group.RaftNodeOptions;
import io.stave.server.cluster.machine.NodeHost;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests, with real JRaft, that a follower catches up when it has more entries than its leader knows about. */
@Tag("long")
class LostResponsesTest {

    private static final long TERM = 3;

    @TempDir
    Path directory;

    private final List<RaftPeer> peers = new ArrayList<>();
    private PeerNetwork network;
    private RaftPeer follower;

    /** A JRaft node that records what it applies. */
    private final class RaftPeer extends StateMachineAdapter {
        final List<String> applied = new CopyOnWriteArrayList<>();
        final PeerId name = new PeerId("127.0.0.1", NetworkTest.freePort());
        final PeerServer listener = new PeerServer(network, name.getEndpoint());
        final Stave log;
        final NodeImpl node;

        RaftPeer(boolean leads) throws IOException {
            Path root = Files.createDirectory(directory.resolve("node" + peers.size()));
            GroupContext context = GroupContext.of(
                    1, root, name, NodeContext.of(root, Runnable::run, NodeHost.of(root), Map.of(), ""), () -> {});
            log = Stave.open(root.resolve("entries"));
            node = (NodeImpl) RaftServiceFactory.createRaftNode("stave", name);
            peers.add(this);
            NodeManager.getInstance().addAddress(name.getEndpoint());
            RaftNodeOptions options = RaftNodeOptions.of(context, new RaftLog(log, 1), network, List::of);
            options.setFsm(this);
            options.setSnapshotLogIndexMargin(0);
            options.setInitialConf(new Configuration(leads ? List.of(name) : List.of()));
            assertTrue(node.init(options));
            listener.serveRaft();
            assertTrue(listener.init(null));
        }

        @Override
        public void onApply(Iterator entries) {
            for (; entries.hasNext(); entries.next()) {
                applied.add(UTF_8.decode(entries.getData().duplicate()).toString());
            }
        }

        @Override
        public void onSnapshotSave(SnapshotWriter writer, Closure done) {
            done.run(Status.OK());
        }

        /** JRaft truncates the log up to the previous snapshot. */
        void snapshotAt(long index) throws Exception {
            TestNodes.until(() -> node.getLastAppliedLogIndex() == index);
            CompletableFuture<Status> taken = new CompletableFuture<>();
            node.snapshot(taken::complete);
            assertEquals(Status.OK(), taken.join());
        }

        void close() throws InterruptedException {
            listener.shutdown();
            node.shutdown();
            node.join();
            boolean unused = NodeManager.getInstance().removeAddress(name.getEndpoint());
            log.close();
        }
    }

    @BeforeEach
    void start() throws Exception {
        network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"));
        follower = new RaftPeer(false);
    }

    @AfterEach
    void stop() throws Exception {
        for (RaftPeer peer : peers) {
            peer.close();
        }
        network.close();
    }

    /** The entries' payloads, which vary in length. */
    private static List<String> texts(long first, long last) {
        return LongStream.rangeClosed(first, last)
                .mapToObj(LostResponsesTest::text)
                .toList();
    }

    private static String text(long index) {
        return "x".repeat((int) index);
    }

    /** Committed entries of one term that follow an entry of the same term; empty if the indices are equal. */
    private AppendEntriesRequest.Builder entries(long previous, long last, long term) {
        AppendEntriesRequest.Builder request = AppendEntriesRequest.newBuilder()
                .setGroupId(follower.node.getGroupId())
                .setServerId("127.0.0.1:1")
                .setPeerId(follower.name.toString())
                .setTerm(Math.max(TERM, term))
                .setPrevLogIndex(previous)
                .setPrevLogTerm(previous == 0 ? 0 : term)
                .setCommittedIndex(last);
        for (long index = previous + 1; index <= last; index++) {
            EntryMeta.Builder entry = request.addEntriesBuilder().setTerm(term);
            if (index == 1) { // A snapshot needs members.
                entry.setType(EntryType.ENTRY_TYPE_CONFIGURATION).addPeers(request.getServerId());
            } else {
                entry.setType(EntryType.ENTRY_TYPE_DATA).setDataLen(index);
                request.setData(request.getData().concat(ByteString.copyFromUtf8(text(index))));
            }
        }
        return request;
    }

    private boolean accepts(AppendEntriesRequest.Builder request) {
        return assertInstanceOf(AppendEntriesResponse.class, send(request)).getSuccess();
    }

    /** Offers a snapshot that cannot be fetched. */
    private boolean hasSnapshot(long leadersTerm, long index, long term) {
        Message response = send(InstallSnapshotRequest.newBuilder()
                .setGroupId(follower.node.getGroupId())
                .setServerId("127.0.0.1:1")
                .setPeerId(follower.name.toString())
                .setTerm(leadersTerm)
                .setMeta(SnapshotMeta.newBuilder().setLastIncludedIndex(index).setLastIncludedTerm(term))
                .setUri("remote://127.0.0.1:1/1"));
        return response instanceof InstallSnapshotResponse installed && installed.getSuccess();
    }

    private Message send(Message.Builder request) {
        CompletableFuture<Message> reply = new CompletableFuture<>();
        TestNodes.until(() -> {
            CompletableFuture<Boolean> responded = new CompletableFuture<>();
            network.call(
                    follower.name.getEndpoint(),
                    request.build(),
                    60_000,
                    (response, failure) -> responded.complete(response != null && reply.complete(response)));
            return responded.join();
        });
        return reply.join();
    }

    /** Leaves the follower with entries 6 to 8 in its log. */
    private void compactFirstFiveEntries() throws Exception {
        assertTrue(accepts(entries(0, 5, TERM)));
        follower.snapshotAt(5);
        assertTrue(accepts(entries(5, 8, TERM)));
        follower.snapshotAt(8);
        assertEquals(6, JRaftLogAccess.of(follower.node).getFirstLogIndex());
    }

    @Test
    void followerAcceptsAnAppendThatOverlapsItsCompactedLog() throws Exception {
        compactFirstFiveEntries();
        for (long previous = 0; previous <= 8; previous++) {
            for (long last = previous; last <= 8; last++) {
                assertTrue(accepts(entries(previous, last, TERM)), previous + " to " + last);
            }
            assertTrue(accepts(entries(previous, 9 + previous, TERM)), "from " + previous);
        }
        TestNodes.until(() -> follower.node.getLastAppliedLogIndex() == 17);
        assertEquals(texts(2, 17), follower.applied);
    }

    @Test
    void appendFromALeaderOfAnEarlierTermIsRejected() throws Exception {
        compactFirstFiveEntries();
        assertFalse(accepts(entries(2, 4, TERM - 1).setTerm(TERM - 1)));
    }

    @Test
    void appendThatConflictsWithTheCompactedLogIsRejected() throws Exception {
        compactFirstFiveEntries();
        assertFalse(accepts(entries(2, 9, TERM - 1)), "the leader's entry 6 has an older term");
        assertFalse(
                accepts(entries(2, 4, TERM + 1)), "the leader's entry 4 has a newer term than the follower's entry 6");
        assertEquals(8, follower.node.getLastLogIndex());
    }

    @Test
    void followerSkipsASnapshotWhoseEntriesItHasAlreadyApplied() throws Exception {
        assertTrue(accepts(entries(0, 8, TERM)));
        TestNodes.until(() -> follower.node.getLastAppliedLogIndex() == 8);
        assertTrue(hasSnapshot(TERM, 5, TERM));
        assertFalse(hasSnapshot(TERM - 1, 5, TERM), "the leader has an earlier term");
        assertFalse(hasSnapshot(TERM, 5, TERM - 1), "the snapshot ends with a different entry");
    }

    @Test
    void stoppedRaftNodeReportsAppliedIndexZero() throws Exception {
        compactFirstFiveEntries();
        follower.node.shutdown();
        assertEquals(0, JRaftLogAccess.applied(follower.node));
    }

    @Test
    void followerCatchesUpAfterLostResponsesAndCompaction() throws Exception {
        RaftPeer leader = new RaftPeer(true);
        TestNodes.until(leader.node::isLeader);
        TestNodes.until(() -> {
            CompletableFuture<Status> added = new CompletableFuture<>();
            leader.node.addLearners(List.of(follower.name), added::complete);
            return added.join().isOk();
        });
        follower.snapshotAt(leader.node.getLastLogIndex());
        follower.listener.registerProcessor(new ResponseDropper());
        for (int i = 1; i <= 3; i++) {
            leader.node.apply(new Task(UTF_8.encode(text(i)), null));
            int count = i;
            TestNodes.until(() -> follower.applied.size() == count);
            follower.snapshotAt(leader.node.getLastLogIndex());
        }

        follower.listener.serveRaft();
        leader.node.apply(new Task(UTF_8.encode(text(4)), null));
        TestNodes.until(() -> follower.applied.equals(texts(1, 4)));
    }

    /** Appends the entries but reports to the leader that the follower was unreachable. */
    private static final class ResponseDropper extends AppendEntriesRequestProcessor {
        private final AppendEntriesHandler real = new AppendEntriesHandler(Runnable::run);

        ResponseDropper() {
            super(Runnable::run);
        }

        @Override
        public Message processRequest0(
                RaftServerService service, AppendEntriesRequest request, RpcRequestClosure done) {
            if (request.getEntriesCount() > 0) {
                done.run(new Status(RaftError.EHOSTDOWN, "lost")); // Only the first response is sent.
            }
            return real.processRequest0(service, request, done);
        }
    }
}
