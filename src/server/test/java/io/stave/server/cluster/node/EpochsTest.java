package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests which of two independently recovered parts of a cluster wins, for all combinations of their histories. */
@Tag("long")
class EpochsTest {

    private static final List<String> NODES = List.of("a:1:5", "b:1:5", "c:1:5");

    /** All histories of up to two epochs, with any set of lost nodes, with or without a leader. */
    private static final List<Epochs> ALL = all();

    private static List<Epochs> all() {
        List<Epochs> all = new ArrayList<>(List.of(Epochs.NONE));
        for (long led = 0; led <= 2; led++) {
            for (int first = 1; first < 8; first++) {
                for (int second = 0; second < 8; second++) {
                    Epochs begun = Epochs.NONE.with(1, of(first));
                    Epochs both = second == 0 ? begun : begun.with(2, of(second));
                    all.add(new Epochs(both.all(), Math.min(led, both.number())));
                }
            }
        }
        return all.stream().distinct().toList();
    }

    private static List<String> of(int bits) {
        return NODES.stream()
                .filter(node -> (bits >> NODES.indexOf(node) & 1) == 1)
                .toList();
    }

    private static boolean hasLeader(Epochs epochs) {
        return epochs.led() == epochs.number();
    }

    @Test
    void exactlyOneOfTwoIndependentlyRecoveredPartitionsWins() {
        for (Epochs one : ALL) {
            for (Epochs other : ALL) {
                assertFalse(
                        one.isSupersededBy(other, false) && other.isSupersededBy(one, false), one + " and " + other);
                if (hasLeader(one) && hasLeader(other)) {
                    assertEquals(
                            !one.all().equals(other.all()),
                            one.isSupersededBy(other, false) || other.isSupersededBy(one, false),
                            one + " and " + other);
                }
            }
        }
    }

    @Test
    void precedenceAmongThreeRecoveredPartitionsHasNoCycle() {
        List<Epochs> led = ALL.stream().filter(EpochsTest::hasLeader).toList();
        for (Epochs one : led) {
            for (Epochs other : led) {
                for (Epochs third : led) {
                    assertFalse(one.isSupersededBy(other, false)
                            && other.isSupersededBy(third, false)
                            && third.isSupersededBy(one, false));
                }
            }
        }
    }

    /** Two nodes recovered without the other two, and later one of them recovered alone. */
    @Test
    void winningPartitionStillWinsAfterASecondQuorumRecovery() {
        Epochs fewer = Epochs.NONE.with(1, NODES.subList(0, 1)).withLeader();
        Epochs more = Epochs.NONE.with(1, NODES.subList(1, 3)).withLeader();
        assertTrue(more.isSupersededBy(fewer, false));
        Epochs later = fewer.with(2, NODES).withLeader();
        assertTrue(more.isSupersededBy(later, false));
        assertFalse(later.isSupersededBy(more, false));
    }

    /** Recovery was attempted on one node without reaching the other, and then run on the other alone. */
    @Test
    void incompleteQuorumRecoveryIsSupersededByACompletedOne() {
        Epochs attempted = Epochs.NONE.with(1, NODES.subList(2, 3));
        Epochs completed = Epochs.NONE.with(1, NODES.subList(1, 3)).withLeader();
        assertTrue(attempted.isSupersededBy(completed, false));
        assertFalse(completed.isSupersededBy(attempted, false));
    }

    @Test
    void memberUnawareOfAQuorumRecoveryIsNotFenced() {
        Epochs completed = Epochs.NONE.with(1, NODES.subList(1, 3)).withLeader();
        assertFalse(Epochs.NONE.isSupersededBy(completed, true));
        assertTrue(Epochs.NONE.isSupersededBy(completed, false));
    }

    @Test
    void recoveryEpochsRoundTripThroughTheirEncodings() {
        for (Epochs epochs : ALL) {
            assertEquals(epochs, Epochs.decode(epochs.encode(), epochs.led()));
            assertEquals(
                    epochs, Epochs.NONE.fromPeer(EpochInfo.decode(epochs.info().encode())));
        }
    }

    @Test
    void epochComparisonIgnoresTheOrderOfLostNodesInTheOldFormat() {
        Epochs own = Epochs.decode("1=c:1:5,b:1:5", 1);
        assertFalse(own.isSupersededBy(
                own.fromPeer(EpochInfo.decode(Fields.of("epoch", 1, "lost", List.of("c:1:5", "b:1:5")))), true));
    }

    /** The first release recorded only the second of two epochs. */
    @Test
    void upgradedNodeWithPartialEpochHistoryIsNotFenced() {
        Epochs upgraded = Epochs.decode("2=b:1:5,c:1:5", 2);
        Epochs lost = Epochs.NONE.with(1, NODES.subList(0, 1)).withLeader();
        Epochs whole = lost.with(2, NODES.subList(1, 3)).withLeader();
        assertFalse(upgraded.isSupersededBy(whole, true));
        assertFalse(whole.isSupersededBy(upgraded, true));
        assertFalse(upgraded.isSupersededBy(lost, false));
        assertTrue(lost.isSupersededBy(upgraded, false));
    }

    /** An older release reports only the last epoch, and a node that joined it does not know which nodes were lost. */
    @Test
    void recoveryEpochsReportedByOlderReleasesAreAccepted() {
        Epochs own = Epochs.NONE.with(1, NODES.subList(0, 1)).with(2, NODES).withLeader();
        Struct same = Fields.of("epoch", 2, "lost", NODES);
        assertEquals(own, own.fromPeer(EpochInfo.decode(same)));
        assertFalse(
                own.isSupersededBy(own.fromPeer(EpochInfo.decode(Fields.of("epoch", 2, "lost", List.of()))), false));
        assertFalse(own.isSupersededBy(own.fromPeer(EpochInfo.decode(Fields.of("epoch", 0))), false));
        assertTrue(own.isSupersededBy(
                own.fromPeer(EpochInfo.decode(Fields.of("epoch", 2, "lost", NODES.subList(0, 1)))), false));
    }
}
