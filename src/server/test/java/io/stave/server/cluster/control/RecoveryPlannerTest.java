package io.stave.server.cluster.control;

import static io.stave.server.cluster.control.ClusterModel.node;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.node.Epochs;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the planning of shard recovery after the cluster has abandoned lost nodes. */
@Tag("long")
class RecoveryPlannerTest {

    private final RecoveryPlanner planner = new RecoveryPlanner();

    /** Five nodes with a shard on three of them. The last two of those are lost. */
    private final ClusterModel cluster = new ClusterModel(5);

    private List<PeerId> lose() {
        cluster.map = cluster.map.withMinShards(1);
        List<Step> unused = cluster.settle(new ShardPlanner());
        List<PeerId> lost =
                cluster.voters(2).subList(1, 3).stream().map(cluster::member).toList();
        cluster.down.addAll(lost);
        return lost;
    }

    @Test
    void shardWithoutAQuorumIsNotRecoveredWhileNodesMayReturn() {
        List<PeerId> unused = lose();
        assertEquals(List.of(), cluster.settle(planner));
        assertFalse(cluster.isLed(2));
    }

    /** It is still a member and may hold the only copy of some data. */
    @Test
    void shardIsNotForciblyRecoveredIfOnlyOneDownNodeWasAbandoned() {
        List<PeerId> lost = lose();
        cluster.epochs = Epochs.NONE.with(1, List.of(lost.get(0).toString()));
        List<Step> steps = cluster.settle(planner);
        assertEquals(List.of(lost.get(0)), removed(steps));
        assertEquals(3, cluster.voters(2).size());
    }

    private static List<PeerId> removed(List<Step> steps) {
        return steps.stream().map(step -> ((NodeStep.Remove) step).member()).toList();
    }

    @Test
    void shardIsRecoveredOnceItsDownNodesAreAbandoned() {
        PeerId left = cluster.state().members().get(0);
        List<PeerId> lost = lose();
        cluster.epochs = Epochs.NONE.with(1, lost.stream().map(PeerId::toString).toList());
        List<Step> steps = cluster.settle(planner);
        assertTrue(cluster.voters.contains(left));
        assertEquals(2, steps.stream().filter(NodeStep.Remove.class::isInstance).count());
        assertTrue(cluster.voters.stream().noneMatch(lost::contains));
        assertEquals(1, cluster.voters(2).size());
        assertTrue(cluster.isLed(2));
        List<Step> unused = cluster.settle(new ShardPlanner());
        assertEquals(3, cluster.voters(2).size());
    }

    @Test
    void noRecoveryIsPlannedForAHealthyCluster() {
        assertNull(planner.next(new ClusterModel(1).state()));
        assertEquals(List.of(), new ClusterModel(3).settle(planner));
        assertEquals(node(1), cluster.self);
    }
}
