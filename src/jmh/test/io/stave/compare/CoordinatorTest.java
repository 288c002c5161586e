package io.stave.compare;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests that the benchmarked stores run in a different order in each round. */
class CoordinatorTest {
    private static final List<String> ALL = List.of("a", "b", "c", "d", "e");

    @Test
    void eachRoundStartsWithADifferentPeer() {
        for (int count = 3; count <= ALL.size(); count++) {
            List<String> peers = ALL.subList(0, count);
            Set<String> first = new HashSet<>();
            for (int round = 0; round < 3; round++) {
                List<String> turned = Coordinator.inTurn(peers, round);
                assertEquals(Set.copyOf(peers), Set.copyOf(turned));
                assertTrue(first.add(turned.get(0)), count + " peers, round " + round);
            }
        }
    }

    @Test
    void predecessorsDifferInConsecutiveRounds() {
        for (int round = 0; round < ALL.size(); round++) {
            Set<String> both = pairs(Coordinator.inTurn(ALL, round));
            both.retainAll(pairs(Coordinator.inTurn(ALL, round + 1)));
            assertEquals(Set.of(), both, "round " + round);
        }
    }

    private static Set<String> pairs(List<String> turned) {
        Set<String> pairs = new HashSet<>();
        for (int i = 1; i < turned.size(); i++) {
            pairs.add(turned.get(i - 1) + turned.get(i));
        }
        return pairs;
    }
}
