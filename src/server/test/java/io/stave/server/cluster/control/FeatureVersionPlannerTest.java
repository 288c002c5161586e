package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.service.ServiceException;
import org.junit.jupiter.api.Test;

/** Tests when the feature version is raised, and which nodes may join afterwards. */
class FeatureVersionPlannerTest {

    private final FeatureVersionPlanner planner = new FeatureVersionPlanner();

    @Test
    void featureVersionIsRaisedOnceAllMembersSupportIt() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.featureVersion = FeatureVersions.FIRST;
        assertEquals(new NodeStep.RaiseFeatureVersion(FeatureVersions.LATEST), planner.next(cluster.state()));
        cluster.old.add(ClusterModel.node(3));
        assertNull(planner.next(cluster.state()));
        cluster.featureVersion = 0;
        assertEquals(new NodeStep.RaiseFeatureVersion(FeatureVersions.FIRST), planner.next(cluster.state()));
    }

    @Test
    void featureVersionIsNotRaisedWhileAMemberIsDown() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.featureVersion = FeatureVersions.FIRST;
        cluster.down.add(ClusterModel.node(3));
        assertNull(planner.next(cluster.state()), "the node may return with an older release");
        cluster.down.clear();
        cluster.regions = cluster.regions.changing(ClusterModel.node(4).toString());
        assertNull(planner.next(cluster.state()));
    }

    @Test
    void nodeWithOlderFeatureVersionCannotJoin() {
        FeatureVersions featureVersions = new FeatureVersions();
        featureVersions.agreed(FeatureVersions.LATEST);
        assertDoesNotThrow(() -> FeatureVersionPlanner.check(featureVersions, FeatureVersions.LATEST));
        assertThrows(ServiceException.class, () -> FeatureVersionPlanner.check(featureVersions, FeatureVersions.FIRST));
    }
}
