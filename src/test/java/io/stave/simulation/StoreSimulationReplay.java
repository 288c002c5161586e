package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertNotNull;

import org.junit.jupiter.api.Test;

/**
 * Repeats the run in {@code stave.simulation}, and prints its calls. {@code -Dstave.simulation.verbose=true} adds the
 * store's log and its file operations.
 */
class StoreSimulationReplay {

    @Test
    void scenarioPasses() {
        String text = System.getProperty("stave.simulation");
        assertNotNull(text, "name a run with -Dstave.simulation=SEED or -Dstave.simulation=SEED:STEP,STEP");
        Scenario scenario = Scenario.parse(text);
        Simulation.Result result = Simulation.run(scenario);
        System.out.println(scenario.configuration());
        result.log().forEach(System.out::println);
        if (result.failure() != null) {
            throw new AssertionError(result.failure().getMessage(), result.failure());
        }
    }
}
