package io.stave.server.cluster.control;

import static io.stave.server.cluster.control.ClusterModel.node;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.group.FeatureVersions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the planning of membership and voters for the home group. */
@Tag("long")
class MembershipPlannerTest {

    private static final Joining ANYWHERE = new Joining("", null, FeatureVersions.LATEST);

    private final MembershipPlanner planner = new MembershipPlanner();

    private void settle(ClusterModel cluster) {
        List<Step> unused = cluster.settle(planner);
    }

    @Test
    void joiningNodeIsPromotedToVoterOnlyAfterCatchingUp() {
        ClusterModel cluster = new ClusterModel(1);
        cluster.joining.put(node(2), ANYWHERE);
        settle(cluster);
        assertEquals(List.of(node(1)), cluster.voters);
        assertEquals(List.of(node(2)), cluster.learners);
        assertFalse(cluster.state().hasJoined(node(2)));
        cluster.ready.add(node(2));
        settle(cluster);
        assertEquals(List.of(node(1), node(2)), cluster.voters);
        assertTrue(cluster.state().hasJoined(node(2)));
    }

    /** Its request was accepted while the last node of its release was still a member. */
    @Test
    void joiningNodeWithAnOlderFeatureVersionIsNotAdded() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.joining.put(node(4), new Joining("", null, FeatureVersions.FIRST));
        settle(cluster);
        assertEquals(List.of(), cluster.learners);
        cluster.featureVersion = FeatureVersions.FIRST;
        settle(cluster);
        assertEquals(List.of(node(4)), cluster.learners);
    }

    /** Otherwise the quorum would grow from two of three to three of four nodes, one of them new. */
    @Test
    void newNodeStaysALearnerUntilTheDownVoterIsRemoved() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.down.add(node(2));
        cluster.joining.put(node(4), ANYWHERE);
        cluster.ready.add(node(4));
        settle(cluster);
        assertEquals(List.of(node(4)), cluster.learners);
        assertTrue(cluster.state().hasJoined(node(4)), "joining as a learner counts as complete");
        cluster.apply(new NodeStep.Remove(node(2), ""));
        settle(cluster);
        assertEquals(List.of(node(1), node(3), node(4)), cluster.voters);
    }

    @Test
    void replacedNodeIsRemovedBeforePromotionOnlyIfItIsDown() {
        for (boolean isLost : List.of(true, false)) {
            ClusterModel cluster = new ClusterModel(3);
            cluster.joining.put(node(4), new Joining("", node(2), FeatureVersions.LATEST));
            if (isLost) {
                cluster.down.add(node(2));
            }
            settle(cluster);
            assertEquals(3, cluster.voters.size(), "the old node stays until its replacement has caught up");
            cluster.ready.add(node(4));
            List<Integer> sizes = new ArrayList<>();
            List<Step> unused = cluster.settle(planner, step -> sizes.add(cluster.voters.size()));
            assertEquals(isLost ? List.of(2, 3) : List.of(4, 3), sizes);
            assertEquals(Set.of(node(1), node(3), node(4)), Set.copyOf(cluster.voters));
            assertEquals(List.of(), cluster.learners);
            assertTrue(cluster.state().hasJoined(node(4)));
        }
    }

    @Test
    void replacedNodeStaysIfItsReplacementFailsToCatchUp() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.joining.put(node(4), new Joining("", node(2), FeatureVersions.LATEST));
        settle(cluster);
        cluster.down.add(node(4));
        settle(cluster);
        assertEquals(List.of(node(1), node(2), node(3)), cluster.voters);
    }

    @Test
    void replacedLearnerIsRemovedOnceItsReplacementJoins() {
        ClusterModel cluster = inTwoRegions();
        cluster.joining.put(node(5), new Joining("eu", node(4), FeatureVersions.LATEST));
        cluster.nodeRegions.put(node(5), "eu");
        cluster.ready.add(node(5));
        settle(cluster);
        assertEquals(Set.of(node(3), node(5)), Set.copyOf(cluster.learners));
        assertTrue(cluster.state().hasJoined(node(5)));
    }

    /** Nodes 1 and 2 vote, 3 and 4 are in the other region. */
    private ClusterModel inTwoRegions() {
        ClusterModel cluster = new ClusterModel(4);
        cluster.nodeRegions.putAll(Map.of(node(1), "us", node(2), "us", node(3), "eu", node(4), "eu"));
        settle(cluster);
        assertEquals("us", cluster.regions.primary());
        assertEquals(List.of(node(1), node(2)), cluster.voters);
        return cluster;
    }

    /** A node may have caught up before it has answered its first status poll. */
    @Test
    void regionOfAJoiningNodeIsRecordedBeforeItIsAdded() {
        ClusterModel cluster = inTwoRegions();
        cluster.joining.put(node(5), new Joining("eu", null, FeatureVersions.LATEST));
        Step first = planner.next(cluster.state());
        assertTrue(
                first instanceof NodeStep.SaveRegions noted
                        && noted.regions().of(node(5)).equals("eu"),
                "" + first);
        cluster.apply(first);
        assertEquals(new NodeStep.Add(node(5)), planner.next(cluster.state()));
    }

    @Test
    void primaryRegionChangeMovesVotersOneByOneAndTheLeaderLast() {
        ClusterModel cluster = inTwoRegions();
        cluster.regions = cluster.regions.withPrimary("eu");
        List<Step> steps = cluster.settle(planner, step -> assertTrue(cluster.voters.size() >= 2, "" + step));
        assertEquals(Set.of(node(3), node(4)), Set.copyOf(cluster.voters));
        assertEquals(Set.of(node(1), node(2)), Set.copyOf(cluster.learners));
        assertEquals(
                1,
                steps.stream()
                        .filter(NodeStep.TransferLeadership.class::isInstance)
                        .count());
    }

    @Test
    void survivingRegionBecomesPrimaryWhenThePrimaryIsLost() {
        ClusterModel cluster = inTwoRegions();
        cluster.self = node(3);
        cluster.voters.clear();
        cluster.learners.clear();
        cluster.voters.add(node(3));
        cluster.learners.add(node(4));
        settle(cluster);
        assertEquals("eu", cluster.regions.primary());
        assertEquals(
                Set.of(node(3).toString(), node(4).toString()),
                cluster.regions.nodes().keySet());
        assertEquals(List.of(node(3), node(4)), cluster.voters);
    }

    /** The leader failed in the middle of a role change. */
    @Test
    void interruptedRoleChangeIsFinishedByAddingTheNodeBack() {
        ClusterModel cluster = inTwoRegions();
        cluster.learners.remove(node(4));
        cluster.regions = cluster.regions.changing(node(4).toString());
        assertEquals(new NodeStep.FinishRoleChange(node(4), false), planner.next(cluster.state()));
        settle(cluster);
        assertEquals("eu", cluster.regions.of(node(4)));
        assertEquals(List.of(node(3), node(4)), cluster.learners);
    }

    @Test
    void clusterWithoutRegionsStoresNoRegionRecord() {
        assertNull(planner.next(new ClusterModel(3).state()));
    }

    /** Nodes join, leave and fail in random order. No step may cost the cluster its majority. */
    @Test
    void randomMembershipChangesNeverLoseTheQuorum() {
        Random random = new Random(1);
        ClusterModel cluster = new ClusterModel(3);
        for (int i = 0; i < 20_000; i++) {
            PeerId node = node(2 + random.nextInt(7));
            int dead = cluster.state().silent(cluster.voters).size();
            switch (random.nextInt(6)) {
                case 0 -> cluster.down.remove(node);
                case 1 -> {
                    if (!cluster.voters.contains(node) || 2 * (dead + 1) < cluster.voters.size()) {
                        cluster.down.add(node);
                    }
                }
                case 2 ->
                    cluster.joining.put(
                            node,
                            new Joining(
                                    "",
                                    random.nextBoolean() ? null : node(2 + random.nextInt(7)),
                                    FeatureVersions.LATEST));
                case 3 -> cluster.joining.remove(node);
                case 4 -> {
                    if (!cluster.down.contains(node) && cluster.learners.contains(node)) {
                        cluster.ready.add(node);
                    }
                }
                default -> step(cluster);
            }
        }
    }

    private void step(ClusterModel cluster) {
        List<PeerId> before = List.copyOf(cluster.voters);
        Step step = planner.next(cluster.state());
        if (step == null) {
            return;
        }
        cluster.apply(step);
        cluster.ready.retainAll(cluster.state().members());
        List<PeerId> after = cluster.voters;
        int dead = cluster.state().silent(after).size();
        assertTrue(
                2 * dead < after.size(), step + " leaves voters " + after + " without a quorum; down: " + cluster.down);
        assertTrue(Math.abs(after.size() - before.size()) <= 1, "one change at a time: " + step);
        if (after.size() > before.size()) {
            assertTrue(
                    step instanceof NodeStep.ChangeRole change && cluster.ready.contains(change.member()), "" + step);
            assertTrue(after.size() != 4 || dead == 0, "a group of four would need all three live voters: " + step);
        }
    }
}
