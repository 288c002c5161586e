package io.stave.server.cluster.control;

import static io.stave.server.cluster.control.ClusterModel.node;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.group.Forms;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Nodes that ask to be taken in. */
class ApplicantsTest {

    private static final Applicants.Timer TIMER = new Applicants.Timer() {
        @Override
        public long nanos() {
            return 0;
        }

        @Override
        public void after(int millis, Runnable task) {}
    };

    /** One that comes back without its data has another name, and the cluster would wait for both. */
    @Test
    void whoIsRemovedIsNotTakenInAgain() {
        Applicants applicants = new Applicants(node -> CompletableFuture.completedFuture(false), TIMER, () -> {});
        CompletableFuture<Boolean> in = applicants.admit(node(2), new Joining("", null, Forms.LATEST));
        assertEquals(1, applicants.wishes().size());
        applicants.giveUp(node(2));
        assertEquals(Map.of(), applicants.wishes());
        assertFalse(in.join());
    }
}
