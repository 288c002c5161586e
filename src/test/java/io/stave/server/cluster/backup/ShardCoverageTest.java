package io.stave.server.cluster.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.service.Slots;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the check that a set of shard copies covers all of the cluster's data, even if shards were split meanwhile. */
class ShardCoverageTest {

    /** Whether the nodes cover all slots, given the start and end of each node's copy. */
    private static boolean areWhole(int... slots) {
        List<Slots> nodes = IntStream.range(0, slots.length / 2)
                .mapToObj(node -> new Slots(slots[2 * node], slots[2 * node + 1]))
                .toList();
        return ClusterBackup.coversAllSlots(nodes);
    }

    @Test
    void copiesMustCoverEachSlotExactlyOnce() {
        int end = Slots.COUNT;
        assertEquals(true, areWhole(9, end, 0, 9));
        assertEquals(false, areWhole(9, end, 0, 8), "a shard gave one away, and the next was not copied");
        assertEquals(false, areWhole(9, end, 0, 10), "one is there twice, with a value that may be old");
        assertEquals(false, areWhole(0, 9));
        assertEquals(false, areWhole());
    }
}
