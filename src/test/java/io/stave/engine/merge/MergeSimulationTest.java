package io.stave.engine.merge;

import static io.stave.engine.merge.MergeSimulation.KEYS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.engine.merge.MergeSimulation.Disk;
import io.stave.engine.merge.MergeSimulation.Phase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the controller, the picker and the merger as a closed loop. All times are virtual. */
@Tag("long")
class MergeSimulationTest {

    private static final long SEED = Long.getLong("stave.test.seed", 1);
    private static final MergePolicy DEFAULT = MergePolicy.automatic();

    @TempDir
    Path directory;

    private MergeSimulation open(MergePolicy policy, Disk disk, boolean durable) throws IOException {
        return new MergeSimulation(Files.createTempDirectory(directory, "store"), SEED, policy, disk, durable);
    }

    /** Returns the steady state of a writer that never pauses. */
    private static Phase saturate(MergeSimulation simulation) {
        simulation.run(KEYS * 3 / 2, put -> 0);
        return simulation.run(2 * KEYS, put -> 0);
    }

    /**
     * Returns the steady state at 80% of the saturated rate. The first puts may still find the store at its full mark.
     */
    private static Phase slowDown(MergeSimulation simulation, Phase full) {
        IntToLongFunction schedule = put -> put * full.interval() * 5 / 4;
        simulation.run(KEYS / 2, schedule);
        return simulation.run(2 * KEYS, schedule);
    }

    private static void check(boolean holds, String expected, Phase phase) {
        assertTrue(holds, () -> expected + ", seed " + SEED + ": " + phase);
    }

    @ParameterizedTest
    @CsvSource({"FAST, false", "SLOW, true"})
    void storeIsSteadyAtEveryLoad(Disk disk, boolean durable) throws IOException {
        try (MergeSimulation simulation = open(DEFAULT, disk, durable)) {
            Phase full = saturate(simulation);
            check(full.oscillation() < 1.4, "no oscillation", full);
            check(full.copies() < 0.65 && full.maxSpace() < 1.85, "garbage floats up to the full mark", full);

            Phase paced = slowDown(simulation, full);
            check(paced.waited() < 0.01 && paced.unevenness() < 1.05, "no stall at 80% of capacity", paced);

            int burst = KEYS / 8;
            IntToLongFunction bursts = put -> put / burst * burst * full.interval() * 2;
            simulation.run(KEYS, bursts); // the first ones find the store near its high mark
            Phase bursty = simulation.run(2 * KEYS, bursts);
            check(bursty.waited() == 0, "no stall in bursts at half of capacity", bursty);

            simulation.run(KEYS / 2, put -> put * full.interval() * 30);
            Phase light = simulation.run(KEYS / 2, put -> put * full.interval() * 30);
            check(light.waited() == 0 && light.maxSpace() < 1.4, "garbage returns to the low mark", light);
        }
    }

    @Test
    void explicitRatioBoundsSpaceWithoutStallsBelowCapacity() throws IOException {
        try (MergeSimulation simulation = open(DEFAULT.deadRatio(0.23), Disk.SLOW, false)) {
            Phase full = saturate(simulation);
            check(full.oscillation() < 1.4 && full.maxSpace() < 1.45, "steady and small", full);
            Phase paced = slowDown(simulation, full);
            check(paced.waited() < 0.01, "no stall at 80% of capacity", paced);
        }
    }

    @Test
    void writersAdvanceSteadilyWithARateLimitedMerge() throws IOException {
        try (MergeSimulation simulation = open(DEFAULT.bytesPerSecond(2_000_000), Disk.FAST, true)) {
            Phase full = saturate(simulation);
            check(full.waited() > 0.5 && full.oscillation() < 1.3 && full.maxSpace() < 1.85, "evenly throttled", full);
            Phase paced = slowDown(simulation, full);
            check(paced.waited() < 0.01, "no stall at 80% of capacity", paced);
        }
    }

    @Test
    void ageSavesCopiesUnderSkew() throws IOException {
        try (MergeSimulation simulation = open(DEFAULT.deadRatio(0.23), Disk.FAST, false)) {
            simulation.skew();
            simulation.run(4 * KEYS, put -> 0);
            Phase full = simulation.run(4 * KEYS, put -> 0);
            check(full.copies() < 0.8, "far fewer copies than by garbage alone", full);
        }
    }

    @Test
    void sameSeedGivesTheSameRun() throws IOException {
        try (MergeSimulation first = open(DEFAULT, Disk.FAST, true);
                MergeSimulation second = open(DEFAULT, Disk.FAST, true)) {
            assertEquals(first.run(KEYS, put -> 0), second.run(KEYS, put -> 0));
        }
    }
}
