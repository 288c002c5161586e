package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.server.cluster.control.Simulation.Violation;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the controller's planners and steps under random faults. */
@Tag("long")
@Tag("proof")
class SimulationTest {

    private static final long SEED = Long.getLong("stave.simulation.seed", 0);

    /** Runs a single schedule if a seed is given. */
    private static final int RUNS = Integer.getInteger(
            "stave.simulation.runs",
            System.getProperty("stave.simulation.seed") == null ? TestDepth.of(500, 1_000, 1_000_000) : 1);

    private static Simulation run(long seed) {
        SimulationSchedule schedule = SimulationSchedule.of(seed);
        try {
            return schedule.run(false);
        } catch (Violation e) {
            throw new AssertionError(explain(schedule.shortened(), e), e);
        }
    }

    private static String explain(SimulationSchedule shortened, Violation found) {
        String eventLog;
        try {
            Simulation unused = shortened.run(true);
            eventLog = "";
        } catch (Violation e) {
            eventLog = String.join("\n", e.eventLog) + "\n" + e.getMessage();
        }
        return found.getMessage() + "\n\nReproduce with -Dstave.simulation.seed=" + shortened.seed()
                + "\n\nMinimal failing schedule:\n"
                + shortened.events().stream().map(Object::toString).collect(Collectors.joining("\n"))
                + "\n\nTrace:\n" + eventLog;
    }

    /** Every step type must be exercised. If one is not, {@link SimulationSchedule} lacks an event. */
    @Test
    void clusterConvergesWithoutDataLossUnderRandomFaults() {
        Set<Class<?>> taken = new HashSet<>();
        for (long seed = SEED; seed < SEED + RUNS; seed++) {
            taken.addAll(run(seed).steps);
        }
        if (RUNS > 1) {
            assertEquals(Simulation.allKinds(), taken);
        }
    }

    @Test
    void simulationIsDeterministicForAGivenSeed() {
        for (long seed = 0; seed < 5; seed++) {
            assertEquals(run(seed).trace(), run(seed).trace());
        }
        assertTrue(run(1).trace() != run(2).trace());
    }
}
