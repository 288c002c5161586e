package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Two nodes that are upgraded, while the third one is down and may come back with the first release. */
class FirstReleaseTest extends TestNodes {

    @Test
    void theLogCatchesUpWithTheTimeOfDayAndNeverSaysThatItIsBehind() throws IOException {
        grow(3);
        until(() -> nodes.get(0).shards().home().context().node().forms().has(Forms.LATEST));
        nodes.remove(2).close();
        awaitSilence(1);
        Key agreed = Key.ofServers("reads");
        once(0, new Put(agreed, Integer.toString(Forms.FIRST).getBytes(US_ASCII)));
        nodes.forEach(node -> node.get(agreed, Consistency.QUORUM).join());
        nodes.forEach(ReplicatedStore::close);

        ahead += TimeUnit.HOURS.toMillis(1);
        long timeOfDay = System.currentTimeMillis() + ahead;
        nodes.set(0, open(0));
        nodes.set(1, open(1));
        until(() -> nodes.stream().allMatch(node -> node.shards().logTime(GroupContext.HOME) >= timeOfDay));
        once(0, new Put(key("k"), new byte[1]));
        assertEquals(0, leader().member().replica().state().behind());
    }
}
