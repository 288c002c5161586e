package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.runner.Rule;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class FaultsTest {

    private static List<String> names(List<String> callSites, String selector, long seed) {
        return Faults.writeKills(callSites, selector, seed).stream()
                .map(Rule::name)
                .toList();
    }

    @Test
    void eachOfAFewWritesGetsAKill() {
        assertEquals(List.of("after write 1", "after write 2"), names(List.of("a", "a"), "", 1));
    }

    @Test
    void sampleFollowsTheSeedAndCoversRareCallSitesAndNamedWrites() {
        List<String> callSites = new ArrayList<>(Collections.nCopies(10_000, "loop"));
        callSites.set(776, "rare");

        List<String> sample = names(callSites, "", 1);

        assertEquals(Faults.MAX_WRITE_KILLS, sample.size());
        assertTrue(sample.contains("after write 777"));
        assertEquals(sample, names(callSites, "", 1));
        assertNotEquals(sample, names(callSites, "", 2));
        assertTrue(names(callSites, "after write 42", 1).contains("after write 42"));
    }
}
