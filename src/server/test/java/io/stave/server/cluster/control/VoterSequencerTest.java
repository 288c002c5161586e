package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.VoterSequencer.VoterChange;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the order of voter promotions and removals, exhaustively for groups of up to five nodes. */
class VoterSequencerTest {

    private static final int NODES = 5;

    private static final List<PeerId> ALL = IntStream.range(0, NODES)
            .mapToObj(node -> new PeerId("n", 1 + node))
            .toList();

    private static List<PeerId> of(int bits) {
        return ALL.stream().filter(node -> (bits >> ALL.indexOf(node) & 1) == 1).toList();
    }

    private static boolean hasQuorum(List<PeerId> voters, List<PeerId> lost) {
        return voters.stream().filter(member -> !lost.contains(member)).count() > voters.size() / 2;
    }

    private static List<PeerId> after(List<PeerId> voters, VoterChange step) {
        List<PeerId> next = new ArrayList<>(voters);
        assertTrue(step.begins() ? next.add(step.member()) : next.remove(step.member()));
        return next;
    }

    private interface Case {
        void check(List<PeerId> voters, List<PeerId> wanted, List<PeerId> lost);
    }

    /** Runs all cases in which the group has a reachable majority. */
    private static void forAll(Case one) {
        for (int voters = 1; voters < 1 << NODES; voters++) {
            for (int wanted = 1; wanted < 1 << NODES; wanted++) {
                for (int lost = 0; lost < 1 << NODES; lost++) {
                    if (Integer.bitCount(voters & ~lost) > Integer.bitCount(voters) / 2) {
                        one.check(of(voters), of(wanted), of(lost));
                    }
                }
            }
        }
    }

    @Test
    void everyVoterChangeKeepsAReachableMajority() {
        forAll((voters, wanted, lost) -> {
            VoterChange step = VoterSequencer.next(voters, wanted, lost, wanted);
            if (step == null) {
                return;
            }
            List<PeerId> next = after(voters, step);
            assertTrue(hasQuorum(next, lost));
            if (step.begins() && voters.size() > 1) {
                List<PeerId> more = new ArrayList<>(lost);
                more.add(step.member());
                assertTrue(hasQuorum(next, more), "the quorum should survive an immediate failure of the new voter");
                assertTrue(voters.stream().noneMatch(member -> lost.contains(member) && !wanted.contains(member)));
            }
        });
    }

    @Test
    void votersConvergeOnTheTargetSetIfAllNodesAreUp() {
        forAll((voters, wanted, lost) -> {
            if (!lost.isEmpty()) {
                return;
            }
            List<PeerId> now = voters;
            for (int steps = 0; steps <= 2 * NODES; steps++) {
                VoterChange step = VoterSequencer.next(now, wanted, lost, wanted);
                if (step == null) {
                    assertEquals(Set.copyOf(wanted), Set.copyOf(now));
                    return;
                }
                now = after(now, step);
            }
            throw new AssertionError("the voter set does not converge");
        });
    }

    @Test
    void noVoterIsRemovedWhileANewOneIsCatchingUp() {
        forAll((voters, wanted, lost) -> {
            boolean waits = wanted.stream().anyMatch(member -> !voters.contains(member) && !lost.contains(member));
            if (waits) {
                assertNull(VoterSequencer.next(voters, wanted, lost, List.of()));
            }
        });
    }

    @Test
    void downVoterOfThreeIsRemovedBeforeALearnerIsPromoted() {
        List<PeerId> lost = of(0b0100);
        assertNull(VoterSequencer.next(of(0b0111), of(0b1111), lost, of(0b1000)), "the down voter may return");
        assertEquals(
                new VoterChange(ALL.get(2), false),
                VoterSequencer.next(of(0b0111), of(0b1011), lost, of(0b1000)),
                "the down voter is being replaced");
        assertEquals(new VoterChange(ALL.get(3), true), VoterSequencer.next(of(0b0011), of(0b1011), lost, of(0b1000)));
    }

    /** Otherwise one more failure would stop a group that should tolerate one of three. */
    @Test
    void voterIsNotRemovedWhileItsReplacementIsDown() {
        assertNull(VoterSequencer.next(of(0b0111), of(0b1110), of(0b1000), of(0b0110)));
        assertEquals(
                new VoterChange(ALL.get(3), true),
                VoterSequencer.next(of(0b0111), of(0b1110), List.of(), of(0b1110)),
                "the replacement is back");
    }

    /** The group still commits, so one of them must be alive, but it is unknown which. */
    @Test
    void noVoterIsRemovedWhileAMajorityAppearsToBeDown() {
        assertNull(VoterSequencer.next(of(0b0111), of(0b1000), of(0b0011), of(0b1000)));
    }
}
