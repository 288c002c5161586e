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
@Timeout(600)
@TestMethodOrder(OrderAnnotation.class)
class ShardReplicasTest extends TestNodes {

    private static final int MANY_POLLS = 100_000;

    private String address(int node) {
        return nodes.get(node).member().self().getEndpoint().toString();
    }

    private void divideOnce() throws IOException {
        if (!has(nodes.get(0), 2)) {
            divide(1);
        }
    }

    private static boolean has(ClusterService node, int shard) {
        return node.shards().here().stream().anyMatch(one -> one.context().number() == shard);
    }

    /** Sends a replica change to a node, as the coordinator does. Returns once earlier changes are done too. */
    private void tell(int node, ControlRpc<ReplicaChange, ?> what, int shard) {
        tell(node, what, shard, address(node) + ":7");
    }

    private void tell(int node, ControlRpc<ReplicaChange, ?> what, int shard, String name) {
        var unused = new ControlPlane(nodes.get(node).network())
                .ask(
                        nodes.get(node).member().self().getEndpoint(),
                        what,
                        new ReplicaChange(shard, PeerId.parsePeer(name), false))
                .join();
    }

    private LocalShard here(int shard) {
        return nodes.get(0).shards().here().stream()
                .filter(one -> one.context().number() == shard)
                .findFirst()
                .orElseThrow();
    }

    /** A coordinator's request may arrive after its plan has changed. */
    @Test
    void replicaIsDeletedOnlyIfUnneededAndNamedInTheRequest() throws Exception {
        divideOnce();
        until(() ->
                has(nodes.get(0), 2) && here(2).isMember() && here(2).member().hasLeader());
        tell(0, ReplicaProtocol.DROP, 2, here(2).context().self().toString());
        assertTrue(has(nodes.get(0), 2), "its leader counts on it");
        tell(0, ReplicaProtocol.HOST, 99);
        tell(0, ReplicaProtocol.DROP, 99, address(0) + ":8");
        LocalShard empty = here(99);
        assertThrows(
                CompletionException.class,
                () -> empty.read(Consistency.ONE, Replica::applied).join(),
                "it has no data yet");
        tell(0, ReplicaProtocol.DROP, 99);
        assertFalse(has(nodes.get(0), 99));
    }

    /** It would have forgotten what it acknowledged, and could help elect a leader that lacks those entries. */
    @Test
    @Tag("long")
    void droppedReplicaIsNotRecreated() throws Exception {
        beginAnew();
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
        ask(1);
        until(() -> has(nodes.get(spare), 2));
        until(() -> !has(nodes.get(spare), 2));
        // While one child is missing, all can still be recreated from the parent's data.
        assertFalse(nodes.get(spare).member().replica().offspring().isEmpty());
        restart(spare);
        tell(spare, ReplicaProtocol.DROP, 99);
        tell(spare, ReplicaProtocol.DROP, 99);
        assertFalse(has(nodes.get(spare), 2));
        nodes.set(late, open(late));
        until(() -> has(nodes.get(late), 2));
        assertEquals(1, once(spare, new Add(key("a"), 1)));
    }

    /** A key may have expired in the parent's data although the child shard has extended its expiry. */
    @Test
    @Tag("long")
    void returningNodeHasKeysWhoseExpiryWasExtended() throws Exception {
        beginAnew();
        join();
        join();
        long soon = System.currentTimeMillis() + TimeUnit.MINUTES.toMillis(10);
        run(0, new Put(key("kept"), new byte[] {1}, null, soon, Condition.NONE, false));
        run(0, new Put(key("other"), new byte[] {1}));
        assertNotNull(nodes.get(2).get(key("kept"), Consistency.QUORUM).join());
        nodes.get(2).close();
        ask(1);
        until(() -> has(nodes.get(0), 2) && has(nodes.get(1), 2));
        once(0, new SetExpiry(key("kept"), Value.NEVER, SetExpiry.When.ALWAYS));
        ahead = TimeUnit.MINUTES.toMillis(20);
        nanosAhead = TimeUnit.MINUTES.toNanos(20);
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
        until(() -> has(nodes.get(2), 2) && nodes.get(2).health().ready());
        assertNotNull(nodes.get(2).get(key("kept"), Consistency.QUORUM).join());
    }

    @Test
    @Tag("long")
    void peersServeRequestsWhileAReplicaHasNoData() throws Exception {
        beginAnew();
        run(0, new Put(key("a"), new byte[] {1}));
        join();
        divide(1);
        join();
        until(() -> has(nodes.get(2), 2) && isMember(2));
        join();
        tell(3, ReplicaProtocol.HOST, 2);
        assertTrue(has(nodes.get(3), 2));
        assertNotNull(nodes.get(3).get(key("a"), Consistency.ONE).join());
        assertNotNull(nodes.get(3).get(key("a"), Consistency.QUORUM).join());
        // The surplus fourth replica will be dropped. Until then it must not campaign, which would abort a transfer.
        for (LocalShard shard : nodes.get(3).shards().here()) {
            until(() -> {
                assertFalse(shard.member().isCampaigning());
                return !has(nodes.get(3), 2);
            });
        }
    }

    private boolean isMember(int node) {
        return nodes.get(node).shards().here().stream().allMatch(LocalShard::isMember);
    }

    @Test
    @Tag("long")
    void singleNodeFindsItsShardsAmongCrashLeftovers() throws Exception {
        beginAnew();
        for (int i = 0; i < 10; i++) {
            run(0, new Put(key("key" + i), new byte[] {1}));
        }
        divide(3);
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
    void failedReplicaOpenIsRetried() throws Exception {
        run(0, new Put(key("a"), new byte[] {1}));
        divideOnce();
        until(() -> has(nodes.get(0), 2));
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
    void failedReplicaCreationIsRetriedDespiteParentChanges() throws Exception {
        run(0, new Put(key("a"), new byte[] {1}));
        Path inTheWay =
                Files.createFile(NodeDirectory.of(directory.resolve("node0")).resolve("shards"));
        ask(1);
        until(() -> !nodes.get(0).member().replica().offspring().isEmpty());
        RaftMember parent = nodes.get(0).member();
        parent.replica().close();
        var unused = nodes.get(0).shards().home().leader().execute(ServiceTransaction.of(new Add(key("a"), 1)));
        until(() -> nodes.get(0).member() != parent);
        Files.delete(inTheWay);
        until(() -> has(nodes.get(0), 2));
        assertNotNull(nodes.get(0).get(key("a"), Consistency.QUORUM).join());
    }

    /** A periodic task must survive a single failure. */
    @Test
    void nodeSurvivesIntermittentOutOfMemory() throws Exception {
        divideOnce();
        until(() -> has(nodes.get(0), 2));
        nodes.get(0).close();
        Path data = directory.resolve("node0");
        NodeHost real = NodeHost.of(data);
        AtomicInteger looks = new AtomicInteger();
        NodeHost machine = new NodeHost() {
            @Override
            public long millis() {
                return real.millis();
            }

            @Override
            public long usableBytes() throws IOException {
                if (looks.incrementAndGet() % 3 == 2) {
                    throw new OutOfMemoryError("a test wants it");
                }
                return real.usableBytes();
            }

            @Override
            public long totalBytes() throws IOException {
                return real.totalBytes();
            }
        };
        nodes.set(0, ClusterService.open(data, machine, Map.of(), ""));
        until(() -> has(nodes.get(0), 2) && looks.get() > 8);
        restart(0);
    }

    /** Between the request for shards and the creation of the first one, the home group holds the data. */
    @Test
    void lagIsReportedWhileTheFirstShardIsCreated() throws Exception {
        beginAnew();
        ClusterService node = nodes.get(0);
        ask(1);
        until(() -> node.shards().refresh().isSharded());
        int looks = 0;
        while (node.lag() == 0 && node.member().replica().slots().count() > 0) {
            looks++;
        }
        // The lag is 0 for at most a millisecond, while creating the shard takes seconds.
        assertTrue(looks < MANY_POLLS, "it said that its data is never old");
    }

    @Test
    @Order(Integer.MAX_VALUE) // The damage is permanent.
    void lagIsReportedDespiteADistrustedReplica() throws Exception {
        divideOnce();
        until(() -> has(nodes.get(0), 2) && isMember(0));
        replica(0).supervisor().quarantine("a test wants it");
        assertTrue(nodes.get(0).lag() >= 0);
    }

    /** A damaged replica stops only if its peers are healthy, so replicas must know about each other's damage. */
    @Test
    void damagedReplicaThatKeepsRunningReportsIt() throws Exception {
        beginAnew();
        divide(1);
        until(() -> has(nodes.get(0), 2));
        replica(0).context().damaged("a flipped bit");
        assertEquals(
                "shard 2: its disk has returned damaged data: a flipped bit",
                ShardState.of(replica(0)).problem());
        assertFalse(replica(0).supervisor().isStopped());
    }

    @Test
    @Tag("long")
    void replicaFoundDamagedAtStartupIsReplaced() throws Exception {
        beginAnew();
        join();
        join();
        run(0, new Put(key("a"), new byte[] {1}));
        divide(1);
        until(() -> has(nodes.get(1), 2)
                && isMember(1)
                && nodes.get(0).shards().map().part(2).parent() == 0);
        PeerId damaged = replica(1).context().self();
        nodes.get(1).close();
        Path manifest = ReplicaStateMachine.data(replica(1).context().root()).resolve("MANIFEST");
        byte[] bytes = Files.readAllBytes(manifest);
        bytes[bytes.length / 2]++;
        Files.write(manifest, bytes);
        nodes.set(1, open(1));
        until(() -> has(nodes.get(1), 2) && nodes.get(1).health().ready());
        assertNotEquals(damaged, replica(1).context().self());
        assertNotNull(replica(1).member().replica().get(key("a")));
    }

    private LocalShard replica(int node) {
        return nodes.get(node).shards().here().iterator().next();
    }
}
