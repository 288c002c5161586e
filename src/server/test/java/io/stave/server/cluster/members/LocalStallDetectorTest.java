package io.stave.server.cluster.members;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LocalStallDetectorTest {

    private static final PeerId LEADER = new PeerId("10.0.0.1", 7380, 1);
    private static final PeerId SELF = new PeerId("10.0.0.2", 7380, 2);

    private final LocalStallDetector progress = new LocalStallDetector(SELF.getEndpoint());

    private static List<ShardState> replica(PeerId name, long applied, long received) {
        return List.of(new ShardState(
                2,
                name,
                name.equals(LEADER),
                1,
                List.of(LEADER),
                List.of(SELF),
                EntryId.NONE,
                0,
                applied,
                0,
                0,
                "",
                false,
                new Result(0, ""),
                received,
                true,
                Rebuild.NONE));
    }

    private void observe(int seconds, long applied, long received) {
        for (int second = 0; second < seconds; second++) {
            progress.observe(new ShardView(
                    List.of(),
                    List.of(),
                    Map.of(
                            LEADER.getEndpoint(),
                            replica(LEADER, 100, 0),
                            SELF.getEndpoint(),
                            replica(SELF, applied, received))));
        }
    }

    @Test
    void stalledReplicaIsReportedUntilItCatchesUp() {
        observe(10, 50, 0);
        assertNull(progress.stall());
        observe(10, 50, 0);
        assertEquals("this node's replica of shard 2 is behind and makes no progress", progress.stall());
        observe(1, 100, 0);
        assertNull(progress.stall());
    }

    @Test
    void replicaLoadingALargeSnapshotIsNotReportedAsStalled() {
        observe(60, 0, 1L << 30);
        assertNull(progress.stall());
    }
}
