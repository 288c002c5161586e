package io.stave.server.cluster.simulation;

import static org.junit.jupiter.api.Assertions.fail;

import io.stave.TestDepth;
import io.stave.engine.support.Silence;
import java.util.stream.LongStream;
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
        LongStream.range(first, first + count).forEach(ClusterSimulationTest::check);
    }

    /** A leader's report sets the log time back just before the delivery. */
    @Test
    void handOffLosesToALaterWriteAfterTwoElections() {
        check(664_617_523_584L);
    }

    @Test
    void replicasOfANewShardAgreeAfterADelayedResponseToAMark() {
        check(920_000_000_793L);
    }

    @Test
    void handOffThatIsAcceptedDuringASplitReplacesAnEarlierConditionalWrite() {
        check(930_000_001_826L);
    }

    private static void check(long seed) {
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
