package io.stave.server.cluster.control;

import static io.stave.server.cluster.control.ClusterModel.node;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.group.FeatureVersions;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the handling of pending join requests. */
class JoinRequestsTest {

    private static final JoinRequests.Timer TIMER = new JoinRequests.Timer() {
        @Override
        public long nanos() {
            return 0;
        }

        @Override
        public void after(int millis, Runnable task) {}
    };

    /** A node that returns without its data has a new id, and the cluster would wait for both ids. */
    @Test
    void cancelledJoinRequestFailsAndIsNoLongerPending() {
        JoinRequests requests = new JoinRequests(node -> CompletableFuture.completedFuture(false), TIMER, () -> {});
        CompletableFuture<Boolean> in = requests.admit(node(2), new Joining("", null, FeatureVersions.LATEST));
        assertEquals(1, requests.pending().size());
        requests.cancel(node(2));
        assertEquals(Map.of(), requests.pending());
        assertFalse(in.join());
    }
}
