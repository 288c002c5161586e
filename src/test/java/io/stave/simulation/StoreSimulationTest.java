package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertThrowsExactly;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.TestProperties;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A sample of the simulation. {@link StoreSimulationCampaign} runs any number of seeds. */
class StoreSimulationTest {

    private static final long FIRST_SEED = 1_000 * TestProperties.seed(1);

    /** CI derives this from the commit, so that it keeps trying new runs. */
    static final long FRESH_SEED = TestProperties.number("stave.simulation.seed", FIRST_SEED + 2_000);

    private static final boolean PROOF = System.getProperty("proof") != null;
    private static final int FIXED_RUNS = PROOF ? 2000 : Scenario.CYCLE;
    private static final int FRESH_RUNS = PROOF ? 2000 : 225;

    /** Each of these is reached by at least a fifth of the runs that are not drills. */
    private static final Set<Milestone> COMMON = EnumSet.of(
            Milestone.BACKGROUND_MERGE,
            Milestone.BACKGROUND_PURGE,
            Milestone.BACKGROUND_DELETION,
            Milestone.PERIODIC_FSYNC,
            Milestone.TOMBSTONE_KEPT,
            Milestone.TOMBSTONE_DROPPED,
            Milestone.READER_ADVANCED);

    @Test
    @Tag("proof")
    void storeKeepsItsPromises() {
        Campaign campaign = new Campaign();
        LongStream.range(FIRST_SEED, FIRST_SEED + FIXED_RUNS).forEach(campaign::run);
        LongStream.range(FRESH_SEED, FRESH_SEED + FRESH_RUNS).forEach(campaign::run);
        assertEquals(
                List.of(),
                campaign.missing().stream()
                        .filter(kind -> COMMON.contains(kind) || Operation.DRILLS.contains(kind))
                        .toList());
    }

    @Test
    void sameSeedGivesTheSameCallsAndFileOperationsAtTheSameTimes() {
        Set<Long> traces = new HashSet<>();
        for (long seed = FIRST_SEED; seed < FIRST_SEED + 4; seed++) {
            Simulation.Result first = Simulation.run(Scenario.of(seed));
            Simulation.Result second = Simulation.run(Scenario.of(seed));
            assertIterableEquals(first.log(), second.log());
            assertEquals(first.trace(), second.trace());
            assertTrue(traces.add(first.trace()));
        }
    }

    @Test
    void textOfAScenarioNamesItsSteps() {
        Scenario whole = Scenario.of(12);
        Scenario part = whole.with(List.of(whole.steps().get(2), whole.steps().get(11)));
        assertEquals("12:2,11", part.toString());
        assertEquals(part, Scenario.parse("12:2,11"));
        assertEquals(whole, Scenario.parse("12"));
        assertEquals(whole.with(List.of()), Scenario.parse("12:"));
        for (String text : List.of("", "12x", "12:abc", "12:2-5", "12:9999")) {
            assertThrowsExactly(IllegalArgumentException.class, () -> Scenario.parse(text), text);
        }
    }

    @Test
    void failureShrinksToTheStepsThatItNeeds() {
        Scenario whole = Scenario.of(12);
        List<Scenario.Step> needed = List.of(whole.steps().get(2), whole.steps().get(11));
        assertEquals(
                needed,
                Failure.shrink(whole, scenario -> scenario.steps().containsAll(needed))
                        .steps());
    }

    @Test
    void failureOfADrillNamesItsLineAndHowToRepeatIt() {
        Scenario scenario = Scenario.of(12).with(List.of());
        Simulation.Result result = Simulation.run(scenario, (run, dice) -> {
            run.lie = store -> run.host.store();
            Operation.STOP_DRILL.run(run, dice);
        });
        String message = new Failure(scenario, result).toError().getMessage();
        assertTrue(message.contains("(StopDrill.java:") && message.contains("-Dstave.simulation=12:"), message);
    }

    @Test
    void operationIsSelectedByItsNameOrThatOfItsDrill() {
        assertEquals(Operation.GAP_DRILL, Operation.named("GAP_DRILL"));
        assertEquals(Operation.GAP_DRILL, Operation.named("GapDrill"));
        String message = assertThrowsExactly(IllegalArgumentException.class, () -> Operation.named("GapDril"))
                .getMessage();
        assertTrue(message.endsWith("got 'GapDril'; did you mean GAP_DRILL?"), message);
    }

    @Test
    void malformedNumberIsRejected() {
        System.setProperty("stave.test.malformed", "1h");
        try {
            assertThrows(IllegalArgumentException.class, () -> TestProperties.number("stave.test.malformed", 0));
        } finally {
            System.clearProperty("stave.test.malformed");
        }
    }
}
