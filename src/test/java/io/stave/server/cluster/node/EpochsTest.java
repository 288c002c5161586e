package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Which of two parts stays that have gone on without each other, for all that may have happened to them. */
class EpochsTest {

    private static final List<String> NODES = List.of("a:1:5", "b:1:5", "c:1:5");

    /** With up to two epochs, in which any nodes were lost, and which were led or not. */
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

    private static boolean isLed(Epochs epochs) {
        return epochs.led() == epochs.number();
    }

    @Test
    void ofTwoPartsThatWereLedOneStays() {
        for (Epochs one : ALL) {
            for (Epochs other : ALL) {
                assertFalse(one.areOver(other, false) && other.areOver(one, false), one + " and " + other);
                if (isLed(one) && isLed(other)) {
                    assertEquals(
                            !one.all().equals(other.all()),
                            one.areOver(other, false) || other.areOver(one, false),
                            one + " and " + other);
                }
            }
        }
    }

    @Test
    void ofThreePartsOneStays() {
        List<Epochs> led = ALL.stream().filter(EpochsTest::isLed).toList();
        for (Epochs one : led) {
            for (Epochs other : led) {
                for (Epochs third : led) {
                    assertFalse(one.areOver(other, false) && other.areOver(third, false) && third.areOver(one, false));
                }
            }
        }
    }

    /** Two have gone on without the others two, and one of them without the other later. */
    @Test
    void whatIsLostLaterChangesNothing() {
        Epochs fewer = Epochs.NONE.with(1, NODES.subList(0, 1)).whenLed();
        Epochs more = Epochs.NONE.with(1, NODES.subList(1, 3)).whenLed();
        assertTrue(more.areOver(fewer, false));
        Epochs later = fewer.with(2, NODES).whenLed();
        assertTrue(more.areOver(later, false));
        assertFalse(later.areOver(more, false));
    }

    /** Somebody has tried it on one node, which the other did not hear, and then on the other alone. */
    @Test
    void whoHasOnlyTriedToGoOnDoesNotStopWhoDid() {
        Epochs tried = Epochs.NONE.with(1, NODES.subList(2, 3));
        Epochs went = Epochs.NONE.with(1, NODES.subList(1, 3)).whenLed();
        assertTrue(tried.areOver(went, false));
        assertFalse(went.areOver(tried, false));
    }

    @Test
    void aMemberThatHasNotHeardOfItYetStays() {
        Epochs went = Epochs.NONE.with(1, NODES.subList(1, 3)).whenLed();
        assertFalse(Epochs.NONE.areOver(went, true));
        assertTrue(Epochs.NONE.areOver(went, false));
    }

    @Test
    void theyAreReadAsTheyWereWritten() {
        for (Epochs epochs : ALL) {
            assertEquals(epochs, Epochs.decode(epochs.encode(), epochs.led()));
            assertEquals(
                    epochs, Epochs.NONE.heard(EpochInfo.decode(epochs.info().encode())));
        }
    }

    @Test
    void theOrderInWhichTheFirstReleaseHasWrittenTheLostDoesNotMatter() {
        Epochs own = Epochs.decode("1=c:1:5,b:1:5", 1);
        assertFalse(own.areOver(
                own.heard(EpochInfo.decode(Fields.of("epoch", 1, "lost", List.of("c:1:5", "b:1:5")))), true));
    }

    /** The first release has kept the second of two epochs alone. */
    @Test
    void anUpgradedNodeFollowsTheEpochsThatItHasForgotten() {
        Epochs upgraded = Epochs.decode("2=b:1:5,c:1:5", 2);
        Epochs lost = Epochs.NONE.with(1, NODES.subList(0, 1)).whenLed();
        Epochs whole = lost.with(2, NODES.subList(1, 3)).whenLed();
        assertFalse(upgraded.areOver(whole, true));
        assertFalse(whole.areOver(upgraded, true));
        assertFalse(upgraded.areOver(lost, false));
        assertTrue(lost.areOver(upgraded, false));
    }

    /** It says the last one alone, and who has joined it does not know who was lost. */
    @Test
    void nodesOfAnEarlierReleaseAreUnderstood() {
        Epochs own = Epochs.NONE.with(1, NODES.subList(0, 1)).with(2, NODES).whenLed();
        Struct same = Fields.of("epoch", 2, "lost", NODES);
        assertEquals(own, own.heard(EpochInfo.decode(same)));
        assertFalse(own.areOver(own.heard(EpochInfo.decode(Fields.of("epoch", 2, "lost", List.of()))), false));
        assertFalse(own.areOver(own.heard(EpochInfo.decode(Fields.of("epoch", 0))), false));
        assertTrue(own.areOver(own.heard(EpochInfo.decode(Fields.of("epoch", 2, "lost", NODES.subList(0, 1)))), false));
    }
}
