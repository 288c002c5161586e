package io.stave.server.cluster.control;

import static io.stave.server.cluster.control.ClusterModel.node;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.Slots;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the planning of shard splits and replica moves. */
@Tag("long")
class ShardPlannerTest {

    private final ShardPlanner planner = new ShardPlanner();

    /** Runs the planner to completion, checking that every shard stays writable and keeps its data. */
    private List<Step> settle(ClusterModel cluster) {
        return cluster.settle(
                planner,
                step -> cluster.map.shards().stream()
                        .filter(part -> part.number() > 1 && cluster.isLed(part.number()))
                        .forEach(part -> assertTrue(cluster.isSound(part.number()), "" + step)));
    }

    private ClusterModel sharded(int nodes, int shards) {
        ClusterModel cluster = new ClusterModel(nodes);
        cluster.map = cluster.map.withMinShards(shards);
        List<Step> unused = settle(cluster);
        assertEquals(shards, cluster.map.shards().size());
        assertTrue(cluster.map.parts().stream().allMatch(part -> part.parent() == 0 && part.into() == 0));
        return cluster;
    }

    private static Set<Endpoint> nodes(List<PeerId> members) {
        return members.stream().map(PeerId::getEndpoint).collect(Collectors.toSet());
    }

    private static Set<Endpoint> nodes(int... numbers) {
        return IntStream.of(numbers)
                .mapToObj(number -> node(number).getEndpoint())
                .collect(Collectors.toSet());
    }

    @Test
    void clusterIsNotShardedUntilTheOperatorRequestsIt() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.tick();
        assertNull(planner.next(cluster.state()));
    }

    @Test
    void childShardInheritsStateOnlyIfAllNodesSupportIt() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.map = cluster.map.withMinShards(1).beginSplit(1, 0);
        cluster.tick();
        for (int version : new int[] {FeatureVersions.FIRST, FeatureVersions.INHERITANCE}) {
            cluster.featureVersion = version;
            assertTrue(planner.next(cluster.state()) instanceof ShardStep.Sequence both
                    && both.first() instanceof ShardStep.Split split
                    && split.inherits() == (version == FeatureVersions.INHERITANCE));
        }
    }

    @Test
    void requestedShardsGetThreeEvenlySpreadReplicas() {
        ClusterModel cluster = sharded(5, 10);
        for (Part part : cluster.map.shards()) {
            assertEquals(ShardMap.REPLICAS, cluster.voters(part.number()).size());
            assertEquals(List.of(), cluster.learners(part.number()));
            assertEquals(List.copyOf(cluster.voters(part.number())), part.members());
        }
        assertEquals(5, cluster.used());
        assertTrue(cluster.leads().values().stream().allMatch(leads -> leads == 2), () -> "" + cluster.leads());
    }

    @Test
    void lostReplicaIsRecreatedAfterAGracePeriod() {
        ClusterModel cluster = sharded(3, 1);
        PeerId lost = cluster.voters(2).get(2);
        cluster.lose(lost, 2);
        for (int tick = 1; tick < ReplicaPlanner.CONFIRM_TICKS; tick++) {
            cluster.tick();
            assertNull(planner.next(cluster.state()));
        }
        List<Step> unused = settle(cluster);
        assertFalse(cluster.voters(2).contains(lost));
        assertEquals(nodes(1, 2, 3), nodes(cluster.voters(2)));
    }

    private void run(ClusterModel cluster, int seconds) {
        for (int second = 0; second < seconds; second++) {
            cluster.tick();
            Step step = planner.next(cluster.state());
            if (step != null) {
                cluster.apply(step);
            }
        }
    }

    /** Node 5 has joined and receives this many bytes per second; node 4 is lost and being removed. */
    private ClusterModel withSlowNewNode(long rate) {
        ClusterModel cluster = sharded(4, 4);
        cluster.voters.add(node(5));
        cluster.stuck.put(node(5).getEndpoint(), rate);
        run(cluster, 10);
        cluster.down.add(node(4));
        cluster.map = cluster.map.leaving(List.of(node(4).toString()));
        return cluster;
    }

    @Test
    void stalledReplicaIsMovedAndItsNodeIsUsedAgainLater() {
        ClusterModel cluster = withSlowNewNode(125_000);
        run(cluster, 90);
        for (Part part : cluster.map.shards()) {
            assertEquals(nodes(1, 2, 3), nodes(cluster.voters(part.number())));
            assertEquals(List.of(), cluster.learners(part.number()));
        }
        assertFalse(cluster.voters.contains(node(4)));
        cluster.stuck.clear();
        run(cluster, ShardCondition.AVOIDED_TICKS + 60);
        assertTrue(cluster.map.shards().stream()
                .anyMatch(part -> nodes(part.members()).containsAll(nodes(5))));
    }

    @Test
    void slowReplicaThatMakesProgressIsNotMoved() {
        ClusterModel cluster = withSlowNewNode(1_000_000);
        run(cluster, 600);
        assertTrue(cluster.map.shards().stream()
                .anyMatch(part -> nodes(cluster.learners(part.number())).equals(nodes(5))));
    }

    @Test
    void stalledVoterIsReplacedOnlyIfASpareNodeExists() {
        for (int count = 3; count <= 4; count++) {
            ClusterModel cluster = sharded(count, 1);
            PeerId voter = cluster.voters(2).stream()
                    .filter(one -> !cluster.leads().containsKey(one.getEndpoint()))
                    .findFirst()
                    .orElseThrow();
            cluster.writes = 1;
            cluster.stuck.put(voter.getEndpoint(), 0L);
            run(cluster, 200);
            assertEquals(3, cluster.voters(2).size());
            assertEquals(count == 3, cluster.voters(2).contains(voter));
        }
    }

    @Test
    void nodeThatCannotCreateReplicasIsExcludedFromPlacement() {
        ClusterModel cluster = sharded(3, 4);
        cluster.voters.add(node(4));
        Planners planners = new Planners();
        for (int second = 0; second < 30; second++) {
            cluster.tick();
            Step step = planners.next(cluster.state());
            assertTrue(step == null || step instanceof ShardStep.CreateReplica, "" + step);
        }
        assertTrue(planners.conditionTicks().containsKey(ShardCondition.avoided(node(4).getEndpoint())));
    }

    /** It may return, and its data then need not be copied. */
    @Test
    void replicasAreNotMovedOffANodeThatIsMerelyDown() {
        ClusterModel cluster = sharded(4, 1);
        PeerId down = cluster.voters(2).get(2);
        cluster.down.add(cluster.member(down));
        assertEquals(List.of(), settle(cluster));
    }

    @Test
    void leavingNodeIsDrainedBeforeItIsRemoved() {
        ClusterModel cluster = sharded(4, 4);
        PeerId leaving = node(2);
        cluster.map = cluster.map.leaving(List.of(leaving.toString()));
        List<Step> steps = cluster.settle(planner, step -> {
            if (step instanceof NodeStep.Remove) {
                cluster.map
                        .shards()
                        .forEach(part ->
                                assertFalse(nodes(cluster.voters(part.number())).contains(leaving.getEndpoint())));
            }
        });
        assertTrue(steps.stream().anyMatch(NodeStep.Remove.class::isInstance));
        assertFalse(cluster.voters.contains(leaving));
        assertEquals(List.of(), cluster.map.leaving());
    }

    private ClusterModel twoShardsInTwoRegions() {
        ClusterModel cluster = new ClusterModel(4);
        cluster.nodeRegions.putAll(Map.of(node(1), "us", node(2), "us", node(3), "eu", node(4), "eu"));
        List<Step> unused = cluster.settle(new MembershipPlanner());
        cluster.map = cluster.map.withMinShards(2);
        List<Step> unusedToo = settle(cluster);
        return cluster;
    }

    /** Asserts that every shard has its voters in one region and one learner in the other. */
    private static void assertVoteIn(ClusterModel cluster, Set<Endpoint> primary, Set<Endpoint> other) {
        for (Part part : cluster.map.shards()) {
            assertEquals(primary, nodes(cluster.voters(part.number())));
            assertEquals(1, cluster.learners(part.number()).size());
            assertTrue(other.containsAll(nodes(cluster.learners(part.number()))));
        }
    }

    @Test
    void everyShardGetsOneLearnerInEachSecondaryRegion() {
        ClusterModel cluster = twoShardsInTwoRegions();
        assertVoteIn(cluster, nodes(1, 2), nodes(3, 4));
    }

    @Test
    void shardVotersMoveToTheNewPrimaryRegion() {
        ClusterModel cluster = twoShardsInTwoRegions();
        cluster.regions = cluster.regions.withPrimary("eu");
        List<Step> steps = settle(cluster);
        assertFalse(steps.isEmpty());
        assertVoteIn(cluster, nodes(3, 4), nodes(1, 2));
    }

    /** Otherwise shards would drop their replicas for ones that cannot be created. */
    @Test
    void shardsDoNotMoveToAPrimaryRegionThatIsMostlyDown() {
        ClusterModel cluster = new ClusterModel(5);
        cluster.nodeRegions.putAll(Map.of(node(1), "us", node(2), "us", node(3), "eu", node(4), "eu", node(5), "eu"));
        List<Step> unused = cluster.settle(new MembershipPlanner());
        cluster.map = cluster.map.withMinShards(1);
        List<Step> unusedToo = settle(cluster);
        cluster.regions = cluster.regions.withPrimary("eu");
        cluster.down.addAll(List.of(node(3), node(4)));
        assertEquals(List.of(), settle(cluster));
    }

    @Test
    void replicaIsPromotedOnlyAfterCatchingUp() {
        ClusterModel cluster = sharded(4, 1);
        PeerId lost = cluster.voters(2).get(2);
        cluster.lose(lost, 2);
        cluster.copies = false;
        List<Step> unused = settle(cluster);
        assertEquals(1, cluster.learners(2).size());
        cluster.copies = true;
        List<Step> unusedToo = settle(cluster);
        assertEquals(3, cluster.voters(2).size());
        assertFalse(cluster.voters(2).contains(lost));
    }

    /** The missing replica may still be needed as a voter. */
    @Test
    void noReplicaIsDroppedWithoutAReachableMajority() {
        ClusterModel cluster = sharded(3, 1);
        cluster.lose(cluster.voters(2).get(2), 2);
        cluster.down.add(cluster.member(cluster.voters(2).get(1)));
        assertEquals(List.of(), settle(cluster));
    }

    /** Its group may just have changed without the node knowing yet. */
    @Test
    void orphanedReplicaIsDeletedAfterAGracePeriod() {
        ClusterModel cluster = sharded(4, 1);
        PeerId spare = IntStream.rangeClosed(1, 4)
                .mapToObj(ClusterModel::node)
                .filter(node -> !nodes(cluster.voters(2)).contains(node.getEndpoint()))
                .findFirst()
                .orElseThrow();
        cluster.apply(new ShardStep.CreateReplica(spare.getEndpoint(), 2));
        for (int tick = 1; tick < ReplicaPlanner.CONFIRM_TICKS; tick++) {
            cluster.tick();
            assertNull(planner.next(cluster.state()));
        }
        assertEquals(1, settle(cluster).size());
        assertEquals(3, cluster.used());
    }

    /** Until then, the parent shard must retain the child's data. */
    @Test
    void shardSplitCompletesOnlyOnceAllChildReplicasExist() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.map = cluster.map.withMinShards(1);
        cluster.down.add(node(3));
        List<Step> unused = settle(cluster);
        assertEquals(1, cluster.map.shards().get(0).parent());
        cluster.down.clear();
        List<Step> unusedToo = settle(cluster);
        assertEquals(0, cluster.map.shards().get(0).parent());
    }

    /** The parent shard has lost the split in a quorum recovery. */
    @Test
    void shardSplitIsRetriedIfNoNodeCreatedTheChildShard() {
        ClusterModel cluster = sharded(3, 1);
        int made = cluster.map.next();
        cluster.map = cluster.map
                .withMinShards(2)
                .beginSplit(2, Slots.COUNT / 2)
                .finishSplit(2, cluster.voters(2), List.of());
        List<Step> steps = settle(cluster);
        assertTrue(steps.get(0) instanceof ShardStep.Split split && split.into() == made, "" + steps);
        assertEquals(3, cluster.voters(made).size());
    }

    @Test
    void leavingNodeIsNotRemovedWhileTheMetadataQuorumNeedsIt() {
        ClusterModel cluster = sharded(3, 1);
        cluster.learners.add(node(4));
        cluster.map = cluster.map.leaving(List.of(node(2).toString()));
        cluster.down.add(node(3));
        List<Step> unused = settle(cluster);
        assertTrue(cluster.voters.contains(node(2)));
    }

    /** It is unknown whether the node hosts a replica that is still needed. */
    @Test
    void noNodeIsRemovedWhileAShardIsLeaderless() {
        ClusterModel cluster = sharded(7, 1);
        List<PeerId> group = cluster.voters(2).stream().map(cluster::member).toList();
        PeerId leaving = cluster.voters.stream()
                .filter(node -> !group.contains(node))
                .findFirst()
                .orElseThrow();
        cluster.down.addAll(group.subList(0, 2));
        cluster.map = cluster.map.leaving(List.of(leaving.toString()));
        List<Step> unused = settle(cluster);
        assertTrue(cluster.voters.contains(leaving));
    }

    @Test
    void oversizedShardIsSplit() {
        ClusterModel cluster = sharded(3, 1);
        cluster.bytes = ShardPlanner.MAX_SHARD_BYTES + 1;
        cluster.tick();
        Step step = planner.next(cluster.state());
        assertTrue(step instanceof ShardStep.SaveMap save && save.map().part(2).into() != 0, "" + step);
    }

    @Test
    void shardUnderSustainedLoadIsSplitIfANodeIsIdle() {
        ClusterModel cluster = sharded(3, 1);
        cluster.writes = ShardCondition.BUSY_WRITES_PER_SECOND + 1;
        for (int tick = 0; tick < ShardPlanner.BUSY_TICKS; tick++) {
            assertNull(planner.next(cluster.state()));
            cluster.tick();
        }
        assertNotNull(planner.next(cluster.state()));
        ClusterModel full = sharded(3, 3);
        full.writes = ShardCondition.BUSY_WRITES_PER_SECOND + 1;
        assertEquals(List.of(), settle(full));
    }

    /** If the first node left, the majority would depend on the lost one. */
    @Test
    void removalOfADownNodeDoesNotBlockOtherRemovals() {
        ClusterModel cluster = sharded(3, 1);
        cluster.down.add(node(3));
        cluster.map = cluster.map.leaving(List.of(node(2).toString(), node(3).toString()));
        List<Step> unused = settle(cluster);
        assertEquals(List.of(node(1)), cluster.voters);
    }

    /** Its shard may need it if another replica has just been lost. */
    @Test
    void leavingNodeIsNotRemovedWhileAShardQuorumNeedsIt() {
        ClusterModel cluster = sharded(3, 1);
        PeerId leaving = cluster.voters(2).get(2);
        cluster.map = cluster.map.leaving(List.of(cluster.member(leaving).toString()));
        cluster.damage(cluster.voters(2).get(1), 2);
        for (int tick = 1; tick < ReplicaPlanner.CONFIRM_TICKS; tick++) {
            cluster.tick();
            assertNull(planner.next(cluster.state()));
        }
        assertEquals(3, cluster.voters(2).size());
    }

    /** Otherwise the next failure would stop the shard, although a node is available to host it. */
    @Test
    void drainWaitsForADownNodeInsteadOfReducingTheReplicaCount() {
        ClusterModel cluster = sharded(4, 1);
        PeerId leaving = cluster.member(cluster.voters(2).get(2));
        PeerId silent = cluster.voters.stream()
                .filter(node -> !nodes(cluster.voters(2)).contains(node.getEndpoint()))
                .findFirst()
                .orElseThrow();
        cluster.map = cluster.map.leaving(List.of(leaving.toString()));
        cluster.down.add(silent);
        assertEquals(List.of(), settle(cluster));
        cluster.down.clear();
        List<Step> unused = settle(cluster);
        assertTrue(nodes(cluster.voters(2)).contains(silent.getEndpoint()));
        assertFalse(cluster.voters.contains(leaving));
    }

    /** Once out of the group, it would never learn that it must create the child replica. */
    @Test
    void drainRemovesTheChildShardsReplicaBeforeTheParents() {
        ClusterModel cluster = sharded(4, 1);
        PeerId silent = cluster.voters(2).get(2);
        cluster.map = cluster.map.withMinShards(2);
        while (cluster.map.shards().size() < 2) {
            cluster.tick();
            cluster.apply(planner.next(cluster.state()));
        }
        int made = cluster.map.shards().get(1).number();
        cluster.down.add(cluster.member(silent));
        cluster.map = cluster.map.leaving(List.of(cluster.member(silent).toString()));
        List<Step> steps = settle(cluster);
        List<Integer> removedFrom = steps.stream()
                .filter(step -> step instanceof ShardStep.ReplicaRequest ask
                        && ask.what().equals(ReplicaProtocol.REMOVE)
                        && ask.replica().equals(silent))
                .map(step -> ((ShardStep.ReplicaRequest) step).shard())
                .toList();
        assertEquals(List.of(made, 2), removedFrom);
    }
}
