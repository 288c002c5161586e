package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.control.RecoveryProtocol.Loss;
import io.stave.server.cluster.group.LeaderTracker;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.MemberSupervisor;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ShardInfo;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that clusters recover from lost nodes and ignore nodes of other clusters. Each test has its own cluster. */
@Tag("long")
@Timeout(600)
class NodeLossTest extends TestNodes {

    /** Two regions have each run quorum recovery without knowing about the other. */
    @Test
    void smallerSideStopsWhenBothSidesOfAPartitionRecoverQuorum() throws Exception {
        useFreshCluster();
        ClusterService node = nodes.get(0);
        String self = node.member().self().toString();
        List<String> others = List.of("127.0.0.1:1:5", "127.0.0.1:2:6");
        Struct begun = MembershipTest.send(
                node,
                node,
                RecoveryProtocol.BEGIN_EPOCH.name(),
                Fields.of("epoch", 1, "members", List.of(self), "lost", others));
        assertTrue(begun.containsFields("last"));
        Struct smaller = Fields.of("epoch", 1, "members", List.of("a:1:5"), "lost", List.of(self, "b:2:6", "c:3:7"));
        Struct unused = MembershipTest.send(node, node, StateProtocol.STATE.name(), smaller);
        assertFalse(node.health().problems().toString().contains("recovered without"));
        Struct larger = Fields.of("epoch", 1, "members", others, "lost", List.of(self));
        Struct unusedToo = MembershipTest.send(node, node, StateProtocol.STATE.name(), larger);
        until(() -> node.health().problems().toString().contains("recovered without this node"));
    }

    @Test
    void clusterRestoredFromACheckpointDropsTheOldRegionAssignments() throws Exception {
        useFreshCluster();
        Map<String, String> regions = new TreeMap<>(Map.of("127.0.0.1:1:5", "us"));
        run(0, new Put(Regions.KEY, new Regions(0, "us", "127.0.0.2:1:6", regions).encode()));
        Path backup = nodes.get(0).checkpoint().join().directory();
        Path data = directory.resolve("restored");
        var unused = io.stave.Stave.restore(backup, data.resolve("store"));
        String address = "127.0.0.1:" + NetworkTest.freePort();
        String invitation = ClusterBootstrap.create(data, address);
        assertTrue(invitation.startsWith(address));
        try (ClusterService restored = ClusterService.open(data, Map.of())) {
            until(() -> restored.health().ready());
            assertNull(restored.get(Regions.KEY, Consistency.QUORUM).join());
        }
    }

    /** The peers respond at the addresses of the lost nodes but have no data. */
    @Test
    void quorumIsRecoveredFromOneNodeIfItsPeersReturnWithEmptyDisks() throws Exception {
        useFreshCluster();
        join();
        join();
        run(0, new Put(key("k"), "v".getBytes(US_ASCII)));
        assertEquals(3, nodes.get(0).replicas(3, 60_000).join());
        List<ClusterService> lost = List.copyOf(nodes.subList(1, 3));
        nodes.subList(1, 3).clear();
        lost.forEach(ClusterService::close);
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            int node = 3;
            for (ClusterService former : lost) {
                ClusterBootstrap.join(directory.resolve("node" + node), client.invite(), address(former));
                nodes.add(open(node++));
            }
            until(() -> {
                monotonicOffsetNanos += 1_000_000_000;
                return nodes.get(0).shards().home().contact().isLost();
            });
            PeerId self = nodes.get(0).member().self();
            Loss loss = client.recover(true);
            assertEquals(List.of(self.getEndpoint().toString()), loss.nodes());
            int guaranteed = nodes.get(0).replicas(Consistency.QUORUM);
            int voters = nodes.get(0).member().voters().size(); // one, unless the peers joined quickly
            assertTrue(guaranteed <= voters / 2 + 1, "a quorum write cannot guarantee " + guaranteed + " replicas now");
        }
        awaitReady(0);
        assertEquals(1, runOnce(0, new Add(key("counter"), 1)));
        assertEquals(
                "v",
                new String(nodes.get(0).get(key("k"), Consistency.QUORUM).join().bytes(), US_ASCII));
        // The nodes that were joining have no data that the cluster could lack, so they are admitted.
        until(() -> nodes.stream().allMatch(node -> node.health().ready()));
        until(() -> nodes.get(0).member().voters().size() == 3);
    }

    /** One survivor was down when the other joined. */
    @Test
    void quorumRecoveryMustRunOnTheMoreUpToDateOfTwoSurvivors() throws Exception {
        createFourNodesAndStopTheLast();
        ClusterBootstrap.join(directory.resolve("node4"), invitation, "127.0.0.1:" + NetworkTest.freePort());
        ClusterService newer = open(4);
        nodes.add(newer);
        until(() -> newer.health().ready());
        assertEquals(1, runOnce(3, new Add(key("k"), 1)));
        until(() -> newer.get(key("k"), Consistency.ONE).join() != null);
        for (int i = 0; i < 3; i++) {
            nodes.remove(0).close();
        }
        // It may have been elected while its peers stopped, and as leader it would update the older node.
        until(() -> newer.shards().home().contact().isLost());
        nodes.add(open(3));
        until(() -> tryRecovery("node3", false).contains(address(newer) + " joined while this node was down"));
        until(() -> tryRecovery("node4", true).isEmpty());
        awaitReady(0);
        assertEquals(2, runOnce(0, new Add(key("k"), 1)));
    }

    /** The survivor does not know about the removal. */
    @Test
    void quorumRecoveryIgnoresARemovedNodeThatIsStillRunning() throws Exception {
        createFourNodesAndStopTheLast();
        ClusterService removed = nodes.get(2);
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            until(() -> AdmissionTest.isRemoved(client, address(removed)));
        }
        until(() -> removed.health().problems().contains(NodeFile.State.REMOVED.reason()));
        nodes.remove(0).close();
        nodes.remove(0).close();
        nodes.add(open(3));
        until(() -> tryRecovery("node3", true).isEmpty());
        awaitReady(1);
        assertEquals(1, runOnce(1, new Add(key("k"), 1)));
    }

    /** All groups of a node share one log store, which is closed after a failure. */
    @Test
    void nodeReportsStatusEvenIfItsRaftLogIsUnreadable() throws Exception {
        createTwoNodesWithKeysInTwoShards();
        nodes.remove(1).close();
        ClusterService node = nodes.get(0);
        until(() ->
                node.shards().here().stream().allMatch(shard -> shard.member().leader() == null));
        node.shards().here().forEach(shard -> shard.member().stop());
        node.shards().home().context().node().log().close();
        assertEquals(2, node.members().size());
    }

    /** For each heartbeat, a leader reads the term of its last entry under a lock that a failure would leak. */
    @Test
    void raftGroupsResumeAfterTheSharedLogStoreIsClosed() throws Exception {
        createTwoNodesWithKeysInTwoShards();
        nodes.forEach(node -> node.shards().home().context().node().log().close());
        for (int i = 0; i < 20; i++) {
            NamespacedKey key = key("k" + i);
            until(() -> succeeds(() -> nodes.get(0).get(key, Consistency.QUORUM)));
        }
        for (int i = 0; i < 20; i++) {
            ServiceTransaction put = ServiceTransaction.of(new Put(key("k" + i), new byte[1]));
            until(() -> succeeds(() -> nodes.get(0).execute(put, Consistency.QUORUM)));
        }
    }

    /** Covers the term lookup for heartbeats, with the last entry corrupted on disk. */
    @Test
    void leaderRecoversFromACorruptLastLogEntry() throws Exception {
        useFreshCluster();
        grow(2);
        until(() -> leader().member().voters().size() == 2);
        ClusterService leader = leader();
        Path root = leader.shards().home().context().root();
        String value = "what a disk is going to change";
        nodes.remove(leader); // If it hangs, closing it would hang the build.
        long unused = runOnce(leader, new Put(key("k"), value.getBytes(US_ASCII)));
        assertEquals(2, leader.replicas(2, 60_000).join());
        corrupt(root.resolve("log"), value);
        long index = leader.member().firstEntry() + leader.member().logEntries() - 1;
        // Unless another entry has been appended since, or the leader has changed.
        until(() -> !leader.shards().home().supervisor().damage().isEmpty()
                || leader.member().applied() > index
                || !leader.member().isLeader());
        CompletableFuture.runAsync(() -> {
                    try (leader) {
                        assertEquals(1, runOnce(leader, new Add(key("counter"), 1)));
                    }
                })
                .get(1, TimeUnit.MINUTES);
    }

    private static void corrupt(Path store, String value) throws IOException {
        try (DirectoryStream<Path> segments = Files.newDirectoryStream(store, "*.seg")) {
            for (Path segment : segments) {
                int place = Files.readString(segment, ISO_8859_1).lastIndexOf(value);
                if (place >= 0) {
                    try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
                        assertEquals(1, file.write(ByteBuffer.wrap(new byte[] {'#'}), place));
                        return;
                    }
                }
            }
        }
        throw new AssertionError("no segment contains the value");
    }

    private static boolean succeeds(Supplier<CompletableFuture<?>> request) {
        try {
            return request.get().handle((response, failure) -> failure == null).join();
        } catch (ServiceException e) {
            return false;
        }
    }

    /** With a 100 ms timeout, distant nodes would never finish an election. */
    @Test
    void failedElectionsIncreaseTheElectionTimeout() throws Exception {
        useFreshCluster();
        grow(2);
        splitInto(2);
        nodes.remove(1).close();
        Node raftNode = NodeManager.getInstance()
                .get("shard-2", nodes.get(0).shards().local(2).member().self());
        until(() -> raftNode.getOptions().getElectionTimeoutMs() == 1_000);
        nodes.add(open(1));
        assertEquals(1, runOnce(0, new Add(key("k"), 1)));
    }

    /** Under load, an election may outlast the write timeout. */
    private void awaitReady(int node) {
        until(() -> nodes.get(node).health().ready());
    }

    private void createFourNodesAndStopTheLast() throws Exception {
        useFreshCluster();
        grow(4);
        until(() -> nodes.get(3).member().voters().size() == 4);
        nodes.remove(3).close();
    }

    private void createTwoNodesWithKeysInTwoShards() throws Exception {
        useFreshCluster();
        grow(2);
        splitInto(2);
        for (int i = 0; i < 20; i++) {
            assertEquals(1, runOnce(0, new Add(key("k" + i), 1)));
        }
    }

    /** Returns why a node rejects quorum recovery, or an empty string if it accepts. */
    private String tryRecovery(String node, boolean confirmed) {
        try (ClusterClient client = new ClusterClient(directory.resolve(node))) {
            Loss unused = client.recover(confirmed);
            return "";
        } catch (ServiceException e) {
            return e.getMessage();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A member still responds but has lost the state that it needs to vote. */
    @Test
    void clusterWithoutAQuorumCanBeRecovered() throws Exception {
        useFreshCluster();
        join();
        assertEquals(1, runOnce(0, new Add(key("k"), 1)));
        assertEquals(2, nodes.get(0).replicas(2, 60_000).join());
        nodes.remove(1).close();
        until(() -> !nodes.get(0).member().hasLeader());
        Path root = NodeDirectory.of(directory.resolve("node1"));
        for (String part : List.of("log", "data", "votes", "snapshots")) {
            Directories.delete(root.resolve(part));
        }
        nodes.add(open(1));
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            until(() -> {
                monotonicOffsetNanos += 1_000_000_000;
                return nodes.get(0).shards().home().contact().silentMillis() > 30_000;
            });
            assertFalse(nodes.get(0).member().hasLeader());
            assertTrue(client.recover(true).nodes().contains(address(nodes.get(0))));
        }
        awaitReady(0);
        assertEquals(2, runOnce(0, new Add(key("k"), 1)));
        // While catching up, it may learn that it has lost entries. It then stops and rejoins on its next start.
        MemberSupervisor emptied = nodes.get(1).shards().home().supervisor();
        until(() -> emptied.isStopped() || nodes.get(0).member().voters().size() == 2);
        if (emptied.isStopped()) {
            restart(1);
        }
        awaitReady(1);
        until(() -> nodes.get(0).member().voters().size() == 2);
        assertEquals(3, runOnce(1, new Add(key("k"), 1)));
    }

    /** The home group still has a leader in this case. */
    @Test
    void shardThatLostItsMajorityCanBeRecovered() throws Exception {
        useFreshCluster();
        for (int node = 1; node < 5; node++) {
            join();
        }
        splitInto(1);
        assertEquals(1, runOnce(0, new Add(key("counter"), 1)));
        // All five nodes have a replica at first. The map is written once the surplus replicas are gone.
        Supplier<List<PeerId>> placed =
                () -> nodes.get(0).shards().map().shards().get(0).all();
        until(() -> placed.get().size() == 3);
        List<String> replicas = placed.get().stream()
                .map(replica -> replica.getEndpoint().toString())
                .toList();
        assertEquals(3, nodes.get(0).replicas(3, 60_000).join());
        List<ClusterService> lost = nodes.stream()
                .filter(node -> replicas.subList(0, 2).contains(address(node)))
                .toList();
        Path left = directory.resolve("node"
                + nodes.indexOf(nodes.stream()
                        .filter(node -> !lost.contains(node))
                        .findFirst()
                        .orElseThrow()));
        nodes.removeAll(lost);
        try (ClusterClient client = new ClusterClient(left)) {
            assertThrows(ServiceException.class, () -> client.recover(true), "no node is down yet");
            lost.forEach(ClusterService::close);
            awaitUnreachable(2);
            // A leader's last message may be processed after JRaft has given up on that leader.
            PeerId gone = placed.get().get(0);
            for (ClusterService node : nodes) {
                for (LocalShard shard : node.shards().here()) {
                    until(() -> !shard.member().hasLeader());
                    LeaderTracker known = shard.context().leadership();
                    known.onLeaderElected(gone, known.term());
                }
            }
            until(() -> nodes.stream().noneMatch(node -> node.shardList().get(0).isLed()));
            // Recovery is rejected while the surviving replica still believes in its leader.
            until(() -> {
                try {
                    return client.recover(false).lost().size() == 2;
                } catch (ServiceException e) {
                    return false;
                }
            });
            retryUntilAccepted(() -> assertEquals(2, client.recover(true).lost().size()));
        }
        until(() -> nodes.get(0).shardList().get(0).isLed());
        assertEquals(2, runOnce(0, new Add(key("counter"), 1)));
        until(() -> {
            List<ShardInfo> shards = nodes.get(0).shardList();
            return shards.size() == 1 && shards.get(0).voters() == 3;
        });
        assertEquals(3, runOnce(1, new Add(key("counter"), 1)));
    }
}
