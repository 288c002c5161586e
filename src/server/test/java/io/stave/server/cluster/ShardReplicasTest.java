package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.Options;
import io.stave.Stave;
import io.stave.server.cluster.control.Placement;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.replica.Replica;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Tests shard replicas that are dropped, lost, lagging or not yet created. */
@Tag("long")
@Timeout(600)
@TestMethodOrder(OrderAnnotation.class)
class ShardReplicasTest extends TestNodes {

    private static final int MAX_POLLS = 100_000;

    private String address(int node) {
        return nodes.get(node).member().self().getEndpoint().toString();
    }

    private void ensureSharded() throws IOException {
        if (!hasShard(nodes.get(0), 2)) {
            splitInto(1);
        }
    }

    private static boolean hasShard(ClusterService node, int shard) {
        return node.shards().here().stream().anyMatch(one -> one.context().number() == shard);
    }

    /** Sends a replica change to a node, as the coordinator does. Returns once earlier changes are done too. */
    private void sendChange(int node, ControlRpc<ReplicaChange, ?> rpc, int shard) {
        sendChange(node, rpc, shard, address(node) + ":7");
    }

    private void sendChange(int node, ControlRpc<ReplicaChange, ?> rpc, int shard, String name) {
        var unused = new ControlPlane(nodes.get(node).network())
                .ask(
                        nodes.get(node).member().self().getEndpoint(),
                        rpc,
                        new ReplicaChange(shard, PeerId.parsePeer(name), false))
                .join();
    }

    private LocalShard localShard(int shard) {
        return nodes.get(0).shards().here().stream()
                .filter(one -> one.context().number() == shard)
                .findFirst()
                .orElseThrow();
    }

    /** A coordinator's request may arrive after its plan has changed. */
    @Test
    void dropRequestIsIgnoredIfTheReplicaIsNeededOrItsIdDiffers() throws Exception {
        ensureSharded();
        until(() -> hasShard(nodes.get(0), 2)
                && localShard(2).isMember()
                && localShard(2).member().hasLeader());
        sendChange(0, ReplicaProtocol.DROP, 2, localShard(2).context().self().toString());
        assertTrue(hasShard(nodes.get(0), 2), "the replica is still a member of its group");
        sendChange(0, ReplicaProtocol.HOST, 99);
        sendChange(0, ReplicaProtocol.DROP, 99, address(0) + ":8");
        LocalShard empty = localShard(99);
        assertThrows(
                CompletionException.class,
                () -> empty.read(Consistency.ONE, Replica::applied).join(),
                "the replica has no data yet");
        sendChange(0, ReplicaProtocol.DROP, 99);
        assertFalse(hasShard(nodes.get(0), 99));
    }

    /** It would have forgotten what it acknowledged, and could help elect a leader that lacks those entries. */
    @Test
    void droppedReplicaIsNotRecreatedAfterARestart() throws Exception {
        useFreshCluster();
        join();
        join();
        join();
        List<String> all = IntStream.range(0, 4).mapToObj(this::address).toList();
        List<String> kept = Placement.of(
                        all.stream()
                                .map(name -> new Placement.Node(name, "", 1, true))
                                .toList(),
                        ShardMap.REPLICAS,
                        Map.of(2, all))
                .get(2);
        int spare = IntStream.range(0, 4)
                .filter(node -> !kept.contains(all.get(node)))
                .findFirst()
                .orElseThrow();
        int late = spare == 1 ? 2 : 1; // Not the first node, which the test queries for the shards.
        nodes.get(late).close();
        requestSplit(1);
        until(() -> hasShard(nodes.get(spare), 2));
        until(() -> !hasShard(nodes.get(spare), 2));
        // While one child is missing, all can still be recreated from the parent's data.
        assertFalse(nodes.get(spare).member().replica().children().isEmpty());
        restart(spare);
        sendChange(spare, ReplicaProtocol.DROP, 99);
        sendChange(spare, ReplicaProtocol.DROP, 99);
        assertFalse(hasShard(nodes.get(spare), 2));
        nodes.set(late, open(late));
        until(() -> hasShard(nodes.get(late), 2));
        assertEquals(1, runOnce(spare, new Add(key("a"), 1)));
    }

    /** A key may have expired in the parent's data although the child shard has extended its expiry. */
    @Test
    void nodeDownDuringASplitKeepsKeysWhoseTtlWasLaterExtended() throws Exception {
        useFreshCluster();
        join();
        join();
        long soon = System.currentTimeMillis() + TimeUnit.MINUTES.toMillis(10);
        run(0, new Put(key("kept"), new byte[] {1}, null, soon, Condition.NONE, false));
        run(0, new Put(key("other"), new byte[] {1}));
        assertNotNull(nodes.get(2).get(key("kept"), Consistency.QUORUM).join());
        nodes.get(2).close();
        requestSplit(1);
        until(() -> hasShard(nodes.get(0), 2) && hasShard(nodes.get(1), 2));
        runOnce(0, new SetExpiry(key("kept"), Value.NEVER, SetExpiry.When.ALWAYS));
        wallClockOffsetMillis = TimeUnit.MINUTES.toMillis(20);
        monotonicOffsetNanos = TimeUnit.MINUTES.toNanos(20);
        // A read that finds log time out of date appends an entry.
        until(() -> nodes.get(0)
                .shards()
                .home()
                .read(Consistency.QUORUM, Replica::time)
                .handle((time, failure) -> failure == null && time >= soon)
                .join());
        Path data = ReplicaStateMachine.data(NodeDirectory.of(directory.resolve("node2")));
        try (Stave store =
                Stave.open(data, Options.defaults().clock(InstantSource.fixed(Instant.ofEpochMilli(soon))))) {
            store.merge();
        }
        nodes.set(2, open(2));
        until(() -> hasShard(nodes.get(2), 2) && nodes.get(2).health().ready());
        assertNotNull(nodes.get(2).get(key("kept"), Consistency.QUORUM).join());
    }

    @Test
    void nodeWithAnEmptyReplicaForwardsReadsToItsPeers() throws Exception {
        useFreshCluster();
        run(0, new Put(key("a"), new byte[] {1}));
        join();
        splitInto(1);
        join();
        until(() -> hasShard(nodes.get(2), 2) && isMember(2));
        join();
        sendChange(3, ReplicaProtocol.HOST, 2);
        assertTrue(hasShard(nodes.get(3), 2));
        assertNotNull(nodes.get(3).get(key("a"), Consistency.ONE).join());
        assertNotNull(nodes.get(3).get(key("a"), Consistency.QUORUM).join());
        // The surplus fourth replica will be dropped. Until then it must not campaign, which would abort a transfer.
        for (LocalShard shard : nodes.get(3).shards().here()) {
            until(() -> {
                assertFalse(shard.member().isCampaigning());
                return !hasShard(nodes.get(3), 2);
            });
        }
    }

    private boolean isMember(int node) {
        return nodes.get(node).shards().here().stream().allMatch(LocalShard::isMember);
    }

    @Test
    void nodeOpensItsShardsDespiteEmptyDirectoriesLeftByACrash() throws Exception {
        useFreshCluster();
        for (int i = 0; i < 10; i++) {
            run(0, new Put(key("key" + i), new byte[] {1}));
        }
        splitInto(3);
        nodes.get(0).close();
        for (int i = 10; i < 30; i++) {
            Files.createDirectory(NodeDirectory.of(directory.resolve("node0"))
                    .resolve("shards")
                    .resolve("" + i));
        }
        nodes.set(0, open(0));
        for (int i = 0; i < 10; i++) {
            assertNotNull(nodes.get(0).get(key("key" + i), Consistency.QUORUM).join());
        }
    }

    /** Simulates a full disk or a file that is in use. */
    @Test
    void replicaThatFailsToOpenIsRetried() throws Exception {
        run(0, new Put(key("a"), new byte[] {1}));
        ensureSharded();
        until(() -> hasShard(nodes.get(0), 2));
        nodes.get(0).close();
        Path replica = NodeDirectory.of(directory.resolve("node0")).resolve("shards/2");
        try (Stave inUse = Stave.open(ReplicaStateMachine.data(replica))) {
            assertFalse(inUse.recoveryReport().created());
            nodes.set(0, open(0));
            until(() -> nodes.get(0).health().problems().toString().contains("shard 2 cannot be opened"));
            assertTrue(nodes.get(0).members().get(0).problem().contains("shard 2 cannot be opened"));
        }
        until(() -> nodes.get(0).health().ready());
        assertNotNull(nodes.get(0).get(key("a"), Consistency.QUORUM).join());
        assertEquals("", nodes.get(0).members().get(0).problem());
    }

    /** Simulates a full disk, on which the parent's data temporarily cannot be opened either. */
    @Test
    @Order(1) // needs a cluster without shards
    void failedReplicaCreationIsRetriedAfterTheParentShardReopens() throws Exception {
        run(0, new Put(key("a"), new byte[] {1}));
        Path inTheWay =
                Files.createFile(NodeDirectory.of(directory.resolve("node0")).resolve("shards"));
        requestSplit(1);
        until(() -> !nodes.get(0).member().replica().children().isEmpty());
        RaftMember parent = nodes.get(0).member();
        parent.replica().close();
        var unused = nodes.get(0).shards().home().leader().execute(ServiceTransaction.of(new Add(key("a"), 1)));
        until(() -> nodes.get(0).member() != parent);
        Files.delete(inTheWay);
        until(() -> hasShard(nodes.get(0), 2));
        assertNotNull(nodes.get(0).get(key("a"), Consistency.QUORUM).join());
    }

    /** A periodic task must survive a single failure. */
    @Test
    void periodicNodeTasksSurviveIntermittentOutOfMemoryErrors() throws Exception {
        ensureSharded();
        until(() -> hasShard(nodes.get(0), 2));
        nodes.get(0).close();
        Path data = directory.resolve("node0");
        NodeHost real = NodeHost.of(data);
        AtomicInteger polls = new AtomicInteger();
        NodeHost host = new NodeHost() {
            @Override
            public long millis() {
                return real.millis();
            }

            @Override
            public long usableBytes() throws IOException {
                if (polls.incrementAndGet() % 3 == 2) {
                    throw new OutOfMemoryError("injected failure");
                }
                return real.usableBytes();
            }

            @Override
            public long totalBytes() throws IOException {
                return real.totalBytes();
            }
        };
        nodes.set(0, ClusterService.open(data, host, Map.of(), ""));
        until(() -> hasShard(nodes.get(0), 2) && polls.get() > 8);
        restart(0);
    }

    /** Between the request for shards and the creation of the first one, the home group holds the data. */
    @Test
    void replicationLagIsReportedWhileTheFirstShardIsCreated() throws Exception {
        useFreshCluster();
        ClusterService node = nodes.get(0);
        requestSplit(1);
        until(() -> node.shards().refresh().isSharded());
        int polls = 0;
        while (node.lag() == 0 && node.member().replica().slots().count() > 0) {
            polls++;
        }
        // The lag is 0 for at most a millisecond, while creating the shard takes seconds.
        assertTrue(polls < MAX_POLLS, "the node kept reporting zero lag");
    }

    @Test
    @Order(Integer.MAX_VALUE) // The damage is permanent.
    void replicationLagIsReportedDespiteAQuarantinedReplica() throws Exception {
        ensureSharded();
        until(() -> hasShard(nodes.get(0), 2) && isMember(0));
        replica(0).supervisor().quarantine("injected failure");
        assertTrue(nodes.get(0).lag() >= 0);
    }

    /** A damaged replica stops only if its peers are healthy, so replicas must know about each other's damage. */
    @Test
    void soleReplicaReportsCorruptionButKeepsRunning() throws Exception {
        useFreshCluster();
        splitInto(1);
        until(() -> hasShard(nodes.get(0), 2));
        replica(0).context().damage().foundInData("a flipped bit");
        assertEquals(
                "shard 2: its disk has returned damaged data: a flipped bit; it keeps running until it can be rebuilt",
                ShardState.of(replica(0)).problem());
        assertFalse(replica(0).supervisor().isStopped());
    }

    @Test
    void replicaFoundCorruptAtStartupIsReplaced() throws Exception {
        useFreshCluster();
        join();
        join();
        run(0, new Put(key("a"), new byte[] {1}));
        splitInto(1);
        until(() -> hasShard(nodes.get(1), 2)
                && isMember(1)
                && nodes.get(0).shards().map().part(2).parent() == 0);
        PeerId damaged = replica(1).context().self();
        nodes.get(1).close();
        Path manifest = ReplicaStateMachine.data(replica(1).context().root()).resolve("MANIFEST");
        byte[] bytes = Files.readAllBytes(manifest);
        bytes[bytes.length / 2]++;
        Files.write(manifest, bytes);
        nodes.set(1, open(1));
        until(() -> hasShard(nodes.get(1), 2) && nodes.get(1).health().ready());
        assertNotEquals(damaged, replica(1).context().self());
        assertNotNull(replica(1).member().replica().get(key("a")));
    }

    private LocalShard replica(int node) {
        return nodes.get(node).shards().here().iterator().next();
    }
}
