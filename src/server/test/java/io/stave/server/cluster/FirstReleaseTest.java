package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests two upgraded nodes while the third is down and may return running the first release. */
@Tag("long")
class FirstReleaseTest extends TestNodes {

    @Test
    void logTimeJumpsToTheWallClockWhileAnOldReleaseNodeMayReturn() throws IOException {
        grow(3);
        until(() ->
                nodes.get(0).shards().home().context().node().featureVersions().has(FeatureVersions.LATEST));
        nodes.remove(2).close();
        awaitUnreachable(1);
        NamespacedKey agreed = NamespacedKey.clusterRecord("reads");
        runOnce(0, new Put(agreed, Integer.toString(FeatureVersions.FIRST).getBytes(US_ASCII)));
        nodes.forEach(node -> node.get(agreed, Consistency.QUORUM).join());
        nodes.forEach(ClusterService::close);

        wallClockOffsetMillis += TimeUnit.HOURS.toMillis(1);
        long timeOfDay = System.currentTimeMillis() + wallClockOffsetMillis;
        nodes.set(0, open(0));
        nodes.set(1, open(1));
        until(() -> nodes.stream().allMatch(node -> node.shards().logTime(GroupContext.HOME) >= timeOfDay));
        runOnce(0, new Put(key("k"), new byte[1]));
        assertEquals(0, leader().member().replica().state().behind());
    }
}
