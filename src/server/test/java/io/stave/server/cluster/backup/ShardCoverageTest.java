package io.stave.server.cluster.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.service.Slots;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the check that a set of shard copies covers all of the cluster's data, even if shards were split meanwhile. */
class ShardCoverageTest {

    /** Whether the nodes cover all slots, given the start and end of each node's copy. */
    private static boolean coversAllSlots(int... slots) {
        List<Slots> nodes = IntStream.range(0, slots.length / 2)
                .mapToObj(node -> new Slots(slots[2 * node], slots[2 * node + 1]))
                .toList();
        return ClusterBackup.coversAllSlots(nodes);
    }

    @Test
    void clusterBackupMustCoverEachHashSlotExactlyOnce() {
        int end = Slots.COUNT;
        assertEquals(true, coversAllSlots(9, end, 0, 9));
        assertEquals(false, coversAllSlots(9, end, 0, 8), "a slot moved to a shard that was not copied");
        assertEquals(false, coversAllSlots(9, end, 0, 10), "a slot was copied twice, possibly with stale values");
        assertEquals(false, coversAllSlots(0, 9));
        assertEquals(false, coversAllSlots());
    }
}
