package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.route.LocalShard;
import io.stave.server.service.Command.Add;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a damaged learner makes room for a replacement, since it will never be promoted. */
@Tag("long")
@Timeout(600)
class DamagedLearnerTest extends TestNodes {

    @Override
    String region(int node) {
        return node == 0 ? "us" : "eu";
    }

    @Test
    void learnerWithACorruptLogIsStoppedEvenIfTheClusterHasOnlyOneVoter() throws IOException {
        join();
        until(() -> nodes.stream().allMatch(node -> node.member().learners().size() == 1));
        LocalShard learner = nodes.get(1).shards().home();
        learner.context().damage().foundInLog("a flipped bit");
        until(learner.supervisor()::isStopped);
        assertTrue(learner.supervisor().problem().contains("a flipped bit"));
        assertEquals(1, runOnce(0, new Add(key("after"), 1)));
    }
}
