package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.control.RecoveryProtocol.Loss;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Value;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests a cluster with two regions, only one of which votes. Nodes 0 and 1 are in one region, the rest in the other.
 */
@Tag("long")
@Timeout(600)
class RegionsTest extends TestNodes {

    /** The tolerated clock skew. */
    private static final int CLOCK_SKEW_MILLIS = 250;

    private boolean omitSecondaryRegion;

    @AfterEach
    void resetRegions() {
        omitSecondaryRegion = false;
    }

    @Override
    String region(int node) {
        return node < 2 ? "us" : omitSecondaryRegion ? "" : "eu";
    }

    private String address(int node) {
        return nodes.get(node).member().self().getEndpoint().toString();
    }

    /** Whether all nodes agree that these nodes are the voters and the rest are learners. */
    private boolean votersAre(Integer... voters) {
        List<Integer> wanted = List.of(voters);
        return nodes.stream()
                .allMatch(node -> node.members().size() == nodes.size()
                        && IntStream.range(0, nodes.size())
                                .allMatch(other -> node.members().stream()
                                        .filter(member -> member.node().equals(address(other)))
                                        .allMatch(member -> member.votes() == wanted.contains(other))));
    }

    /** Removes a node from the group, as happens if the leader fails in the middle of a role change. */
    private void leaveGroup(ClusterService node) {
        PeerId member = node.member().self();
        ClusterService leader = leader();
        leader.member().remove(member).join();
        Regions regions = Regions.decode(leader.member().replica().get(Regions.KEY));
        run(0, new Put(Regions.KEY, regions.changing(member.toString()).encode()));
    }

    private static String text(Value value) {
        return value == null ? null : new String(value.bytes(), US_ASCII);
    }

    @Test
    void onlyThePrimaryRegionVotesAndOtherRegionsServeLocalReads() throws Exception {
        useFreshCluster();
        join();
        join();
        join();
        until(() -> votersAre(0, 1));
        for (int i = 1; i <= 20; i++) {
            assertEquals(i, runOnce(i, new Add(key("counter"), 1)));
        }
        ClusterService remote = nodes.get(3);
        leaveGroup(remote);
        until(() -> votersAre(0, 1));
        until(() -> "20".equals(text(remote.get(key("counter"), Consistency.ONE).join())));
        assertEquals("20", text(remote.get(key("counter"), Consistency.QUORUM).join()));
        assertEquals(2, remote.replicas(Consistency.QUORUM));
        assertEquals(4, remote.replicas(Consistency.ALL));

        try (ClusterClient client = new ClusterClient(directory.resolve("node3"))) {
            assertThrows(ServiceException.class, () -> client.primary("mars"));
            AtomicBoolean stop = new AtomicBoolean();
            CompletableFuture<Long> counting = CompletableFuture.supplyAsync(() -> {
                long sum = 20;
                while (!stop.get()) {
                    assertEquals(++sum, run((int) sum, new Add(key("counter"), 1)));
                }
                return sum;
            });
            retryUntilAccepted(() -> client.primary("eu"));
            until(() -> votersAre(2, 3) || counting.isDone());
            stop.set(true);
            long sum = counting.join();
            until(() -> client.members().stream().filter(MemberState::leads).count() == 1);
            nodes.get(0).close();
            nodes.get(1).close();
            assertEquals(sum + 1, run(2, new Add(key("counter"), 1)));
        }
    }

    /** Advances the clock until the leader counts as lost. */
    private void loseLeader() {
        until(() -> {
            monotonicOffsetNanos += 1_000_000_000;
            return nodes.stream()
                    .allMatch(node -> node.shards().home().contact().isLost());
        });
    }

    /** Runs quorum recovery in the other region and returns what was lost. */
    private Loss recover() throws IOException {
        try (ClusterClient client = new ClusterClient(directory.resolve("node3"))) {
            assertThrows(ServiceException.class, () -> client.recover(true), "the cluster still has a leader");
            List<ClusterService> lost = List.copyOf(nodes.subList(0, 2));
            nodes.subList(0, 2).clear();
            lost.forEach(ClusterService::close);
            loseLeader();
            assertEquals(2, client.recover(false).lost().size());
            // An earlier recovery attempt did not reach one node.
            PeerId self = nodes.get(1).member().self();
            List<PeerId> left = List.of(nodes.get(0).member().self(), self);
            Struct begun = new ControlPlane(nodes.get(0).network())
                    .ask(
                            self.getEndpoint(),
                            RecoveryProtocol.BEGIN_EPOCH.name(),
                            Fields.of("epoch", 1, "members", NodeFile.names(left)))
                    .join();
            assertTrue(begun.containsFields("last"));
            Loss loss = client.recover(true);
            until(() -> client.members().stream().anyMatch(MemberState::leads));
            awaitReady(nodes);
            return loss;
        }
    }

    private long version(String name) {
        return nodes.get(0).get(key(name), Consistency.QUORUM).join().version();
    }

    @Test
    void secondaryRegionTakesOverAndTheOldPrimaryIsFenced() throws Exception {
        useFreshCluster();
        join();
        join();
        join();
        until(() -> votersAre(0, 1));
        for (int i = 1; i <= 20; i++) {
            assertEquals(i, runOnce(i, new Add(key("counter"), 1)));
        }
        run(0, new Add(key("other"), 1));
        assertEquals(4, nodes.get(0).replicas(4, 60_000).join());
        long before = version("other");

        Loss loss = recover();
        assertEquals(0, loss.missing());
        assertEquals(21, runOnce(0, new Add(key("counter"), 1)));
        assertEquals(before, version("other"));
        assertTrue(version("counter") > before + (1L << 40), "the lost nodes may have issued the next versions");
        until(() -> votersAre(0, 1)); // the survivors
        assertEquals(22, runOnce(1, new Add(key("counter"), 1)));
        // Otherwise a distant node could no longer join.
        until(() -> nodes.stream().noneMatch(node -> node.member().isCampaigning()));

        List<ClusterService> lost = List.of(open(0), open(1));
        try {
            until(() -> lost.stream()
                    .allMatch(node -> node.health().problems().toString().contains("was recovered without this node")));
            for (ClusterService node : lost) {
                assertThrows(
                        CompletionException.class,
                        () -> node.get(key("counter"), Consistency.ONE).join());
            }
        } finally {
            lost.forEach(ClusterService::close);
        }
        assertThrows(ServiceException.class, () -> open(0));
        assertEquals(23, runOnce(0, new Add(key("counter"), 1)));
        for (ClusterService node : nodes) {
            assertEquals("23", text(node.get(key("counter"), Consistency.QUORUM).join()));
        }
        nodes.get(1).close();
        nodes.set(1, open(3));
        until(() -> nodes.get(1).health().ready());
        assertEquals(24, runOnce(1, new Add(key("counter"), 1)));
    }

    @Test
    void oneSurvivorOfThreeVotersCanRunQuorumRecovery() throws Exception {
        useFreshCluster();
        omitSecondaryRegion = true;
        join();
        join();
        until(() -> votersAre(0, 1, 2));
        assertEquals(1, runOnce(0, new Add(key("counter"), 1)));
        assertEquals(3, nodes.get(0).replicas(3, 60_000).join());
        nodes.remove(0).close();
        nodes.remove(0).close();
        loseLeader();
        try (ClusterClient client = new ClusterClient(directory.resolve("node2"))) {
            assertEquals(2, client.recover(true).lost().size());
        }
        until(() -> votersAre(0));
        awaitReady(nodes);
        assertEquals(2, runOnce(0, new Add(key("counter"), 1)));
    }

    @Test
    void shardsFailOverToTheSecondaryRegion() throws Exception {
        useFreshCluster();
        join();
        join();
        join();
        until(() -> votersAre(0, 1));
        splitInto(2);
        until(() -> isSettled(List.of(0, 1), List.of(2, 3)));
        // A dropped replica serves reads at 'one' until its node notices.
        until(() -> replicasInUse(2) + replicasInUse(3) == 2);
        long now = nodes.get(0).now();
        long before = now - CLOCK_SKEW_MILLIS;
        for (int i = 0; i < 20; i++) {
            assertEquals(1, runOnce(i, new Add(key("counter" + i), 1)));
        }
        // A log's wall-clock time may lag, especially after a leader change.
        until(() -> runOnce(0, new Add(key("later"), 1)) > 0 && latestInShards() >= now);
        assertEquals(3, nodes.get(0).replicas(3, 60_000).join());
        for (int i = 0; i < 20; i++) {
            ClusterService remote = nodes.get(2 + i % 2);
            assertEquals(
                    "1", text(remote.get(key("counter" + i), Consistency.ONE).join()));
        }
        Loss loss = recover();
        assertTrue(loss.last() >= before, "the last write time should come from the shards, not the home group");
        assertEquals(List.of(), loss.shards());
        until(() -> isSettled(List.of(0, 1), List.of()));
        for (int i = 0; i < 20; i++) {
            assertEquals(2, runOnce(i, new Add(key("counter" + i), 1)));
            assertTrue(version("counter" + i) > 1L << 40);
        }
    }

    private long replicasInUse(int node) {
        Collection<LocalShard> here = nodes.get(node).shards().here();
        return here.stream().filter(LocalShard::isMember).count();
    }

    /** The wall-clock time of the latest write to any shard, as seen by the first node. */
    private long latestInShards() {
        return nodes.get(0).shards().here().stream()
                .map(shard -> shard.replica().state())
                .mapToLong(state -> state.timeOfDay(state.time()))
                .max()
                .orElse(0);
    }

    /** Whether each shard has a voter on each of {@code voters} and a learner on one of {@code others}. */
    private boolean isSettled(List<Integer> voters, List<Integer> others) {
        List<String> voting = voters.stream().map(this::address).toList();
        List<String> learning = others.stream().map(this::address).toList();
        for (ShardInfo shard : nodes.get(0).shardList()) {
            List<String> there = shard.nodes();
            if (!shard.isLed()
                    || shard.voters() != voting.size()
                    || there.size() != shard.voters() + Math.min(1, learning.size())
                    || !voting.containsAll(there.subList(0, shard.voters()))
                    || !learning.containsAll(there.subList(shard.voters(), there.size()))) {
                return false;
            }
        }
        assertTrue(nodes.get(0).isSharded());
        return true;
    }
}
