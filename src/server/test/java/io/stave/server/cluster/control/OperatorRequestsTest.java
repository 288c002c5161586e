package io.stave.server.cluster.control;

import static io.stave.server.cluster.control.ClusterModel.node;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.service.ServiceException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Tests the validation of operator requests, and the errors for those that would endanger data. */
class OperatorRequestsTest {

    private static void assertRejected(String why, Executable request) {
        String message =
                String.valueOf(assertThrows(ServiceException.class, request).getMessage());
        assertTrue(message.contains(why), message);
    }

    @Test
    void lastVoterCannotBeRemoved() {
        assertRejected("only copy", () -> OperatorRequests.requireRemovable(new ClusterModel(1).state(), node(1)));
        ClusterModel cluster = new ClusterModel(1);
        cluster.learners.add(node(2));
        assertRejected("the only node that votes", () -> OperatorRequests.requireRemovable(cluster.state(), node(1)));
        assertDoesNotThrow(() -> OperatorRequests.requireRemovable(cluster.state(), node(2)));
    }

    /** Otherwise every write would wait for the node that is down, and the removal could not even be undone. */
    @Test
    void nodeNeededForTheQuorumCannotBeRemoved() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.down.add(node(2));
        assertRejected(
                "10.0.0.2:7380, which does not answer",
                () -> OperatorRequests.requireRemovable(cluster.state(), node(3)));
        assertDoesNotThrow(() -> OperatorRequests.requireRemovable(cluster.state(), node(2)));
    }

    @Test
    void nodeIsDrainedOnlyIfAnotherCanTakeItsData() {
        List<PeerId> voters = List.of(node(1), node(2));
        List<String> first = OperatorRequests.addDraining(List.of(), node(1), voters);
        assertEquals(List.of(node(1).toString()), first);
        assertEquals(first, OperatorRequests.addDraining(first, node(1), voters), "a repeated request changes nothing");
        assertRejected("add a node first", () -> OperatorRequests.addDraining(first, node(2), voters));
    }

    @Test
    void nodeCanBeRemovedDuringARoleChange() {
        ClusterModel cluster = new ClusterModel(3);
        assertEquals(new NodeStep.Remove(node(2), "!"), OperatorRequests.remove(cluster.state(), node(2), "!"));
        cluster.voters.remove(node(2));
        cluster.regions = cluster.regions.changing(node(2).toString());
        cluster.apply(OperatorRequests.remove(cluster.state(), node(2), "!"));
        assertEquals(List.of(), cluster.settle(new MembershipPlanner()), "the node must not be added back");
    }

    /** With two nodes, the other one would have to agree, and if it failed just then neither could become leader. */
    @Test
    void leaderTransfersLeadershipBeforeRemovingItself() {
        ClusterModel cluster = new ClusterModel(4);
        cluster.down.add(node(2));
        assertEquals(new NodeStep.TransferLeadership(node(3)), OperatorRequests.remove(cluster.state(), node(1), "!"));
        assertEquals(new NodeStep.Remove(node(2), "!"), OperatorRequests.remove(cluster.state(), node(2), "!"));
    }

    @Test
    void secondConcurrentRemovalIsRejectedIfItWouldLoseTheQuorum() {
        ClusterModel cluster = new ClusterModel(4);
        cluster.down.add(node(4));
        OperatorRequests.requireRemovable(cluster.state(), node(2));
        OperatorRequests.requireRemovable(cluster.state(), node(3));
        cluster.apply(OperatorRequests.remove(cluster.state(), node(2), "!"));
        assertRejected("would wait for", () -> OperatorRequests.remove(cluster.state(), node(3), "!"));
    }

    /** Otherwise shards would drop their replicas for ones that cannot be created. */
    @Test
    void unreachableRegionCannotBecomePrimary() {
        ClusterModel cluster = new ClusterModel(3);
        assertRejected("no node has a region", () -> OperatorRequests.makePrimary(cluster.state(), "eu"));
        cluster.nodeRegions.putAll(Map.of(node(1), "us", node(2), "us", node(3), "eu"));
        List<Step> unused = cluster.settle(new MembershipPlanner());
        assertRejected("there are nodes in eu, us", () -> OperatorRequests.makePrimary(cluster.state(), "mars"));
        assertNull(OperatorRequests.makePrimary(cluster.state(), "us"));
        assertEquals(
                new NodeStep.SaveRegions(cluster.regions.withPrimary("eu")),
                OperatorRequests.makePrimary(cluster.state(), "eu"));
        cluster.down.add(node(3));
        assertRejected("10.0.0.3:7380 does not", () -> OperatorRequests.makePrimary(cluster.state(), "eu"));
    }

    /** Otherwise no node could host the shards, and the removal would never finish. */
    @Test
    void regionWhoseNodesAreAllLeavingCannotBecomePrimary() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.nodeRegions.putAll(Map.of(node(1), "us", node(2), "us", node(3), "eu"));
        List<Step> unused = cluster.settle(new MembershipPlanner());
        cluster.map = cluster.map.leaving(List.of(node(3).toString()));
        assertRejected("are being removed", () -> OperatorRequests.makePrimary(cluster.state(), "eu"));
    }
}
