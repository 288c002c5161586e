package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how the cluster time is chosen from the nodes' clocks. */
class ClusterClockTest {

    private static final PeerId SELF = new PeerId("self", 1);
    private static final PeerId ONE = new PeerId("one", 1);
    private static final PeerId TWO = new PeerId("two", 1);
    private static final long NOW = 1_000_000;
    private static final long DAY = 86_400_000;

    private long wall = NOW;
    private long nanos;
    private final ClusterClock clock = new ClusterClock(() -> wall, () -> nanos);

    @Test
    void clusterTimeIsTheMedianOfThreeNodeClocks() {
        List<PeerId> all = List.of(SELF, ONE, TWO);
        wall = NOW + DAY;
        clock.update(SELF, all);
        assertFalse(clock.isKnown(), "one of three clocks is not a majority");
        clock.recordSample(ONE, NOW, 0);
        clock.recordSample(TWO, NOW + 5, 0);
        clock.update(SELF, all);
        assertTrue(clock.isKnown());
        assertEquals(NOW + 5, clock.millis());
        assertEquals(DAY - 5, clock.ahead(SELF));

        nanos += 7_000_000; // then the other two nodes go down and this clock jumps
        wall -= 10 * DAY;
        clock.update(SELF, all);
        assertEquals(NOW + 7, clock.millis());
    }

    @Test
    void clusterTimeIsTheEarlierOfTwoNodeClocks() {
        List<PeerId> all = List.of(SELF, ONE);
        clock.recordSample(ONE, NOW + DAY, 0);
        clock.update(SELF, all);
        assertEquals(NOW, clock.millis());
        clock.recordSample(ONE, NOW - DAY, 0);
        clock.update(SELF, all);
        assertEquals(NOW - DAY, clock.millis());
    }

    @Test
    void clusterTimeIsTheLocalClockIfPeerClocksAreClose() {
        clock.recordSample(ONE, NOW - 100, 200);
        clock.recordSample(TWO, NOW - 50, 0);
        clock.update(SELF, List.of(SELF, ONE, TWO));
        assertEquals(NOW, clock.millis());
    }
}
