package io.stave.server.cluster.simulation;

import static org.junit.jupiter.api.Assertions.fail;

import io.stave.TestDepth;
import io.stave.engine.support.Silence;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the cluster's guarantees under simulated node, network and clock faults. */
@Tag("long")
@Tag("proof")
class ClusterSimulationTest {

    static {
        Silence.enable();
    }

    @Test
    void consistencyGuaranteesHoldUnderSimulatedRandomFaults() {
        long first = Long.getLong("stave.simulation.seed", 1);
        int count = Integer.getInteger("stave.simulation.schedules", TestDepth.of(250, 400, 200_000));
        for (long seed = first; seed < first + count; seed++) {
            Schedule schedule = Schedule.of(seed);
            Throwable failure = Simulation.run(schedule);
            if (failure != null) {
                Schedule minimal = Simulation.shorten(schedule, failure);
                Throwable left = Simulation.run(minimal);
                fail(
                        "-Dstave.simulation.seed=" + seed + " -Dstave.simulation.schedules=1 violates a guarantee with "
                                + schedule.nodes() + " nodes and these steps: " + minimal.steps(),
                        left);
            }
        }
    }
}
