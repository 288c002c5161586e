package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import io.stave.TestDepth;
import java.io.Closeable;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Injects one fault after another into a three-node cluster, and checks that every acknowledged write ends up on every
 * node and that no responses contradict each other.
 *
 * <p>{@code -Dstave.crash.minutes=60} runs a campaign, {@code -Dstave.crash.seed=} repeats one,
 * {@code -Dstave.crash.faults=} selects from {@link ClusterFault}, and {@code -Dstave.crash.release=} names the server
 * jar that the nodes start with. {@code -Dstave.crash.steady=0.6} adds measured clients that load the cluster to 60% of
 * its throughput.
 */
@Tag("long")
@Tag("proof")
class ClusterCrashIT {

    /** The faults of a short run. */
    private static final List<ClusterFault> SAMPLE = List.of(
                    ClusterFault.KILL_LEADER,
                    ClusterFault.PAUSE_LEADER,
                    ClusterFault.CUT_OFF_LEADER,
                    ClusterFault.POWER_CUT_OF_ALL,
                    ClusterFault.KILL_FOLLOWER,
                    ClusterFault.KILL_LEADER)
            .subList(0, TestDepth.repetitions(5, 6));

    /** Faults that take out one node at a time or change the membership. Clients should barely notice them. */
    private static final List<ClusterFault> SURVIVED = List.of(
            ClusterFault.KILL_LEADER,
            ClusterFault.KILL_FOLLOWER,
            ClusterFault.PAUSE_LEADER,
            ClusterFault.PAUSE_FOLLOWER,
            ClusterFault.CUT_OFF_LEADER,
            ClusterFault.CUT_ONE_WAY,
            ClusterFault.POWER_CUT_OF_ONE,
            ClusterFault.ROLLING_RESTART,
            ClusterFault.GROW_AND_SHRINK);

    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final int minutes = Integer.getInteger("stave.crash.minutes", TestDepth.of(0, 0, 60));

    @Test
    void nothingIsLostUnderSequentialFaults() throws Exception {
        String release = System.getProperty("stave.crash.release", System.getProperty("java.class.path"));
        String steady = System.getProperty("stave.crash.steady", "0");
        List<ClusterFault> usual = steady.equals("0") ? SAMPLE : SURVIVED;
        String faults = System.getProperty(
                "stave.crash.faults",
                usual == SAMPLE && minutes > 0
                        ? "any"
                        : usual.stream().map(Enum::name).collect(Collectors.joining(",")));
        try (Closeable unused = Scenarios.lockForLargeScenario()) {
            assertEquals(
                    "", run(false, "faults=" + faults, "minutes=" + minutes, "release=" + release, "steady=" + steady));
        }
    }

    /** Each seeded bug, with the faults that expose it. */
    static List<Arguments> bugs() {
        return List.of(
                        Arguments.of("bug: reads skip the leader check", "KILL_FOLLOWER"),
                        Arguments.of("bug: the Raft log is not synced", "POWER_CUT_OF_ALL"),
                        Arguments.of("bug: votes are not persisted", "PAUSE_LEADER,PAUSE_LEADER,START_IN_ANY_ORDER"))
                .subList(0, TestDepth.of(1, 1, 3));
    }

    @ParameterizedTest
    @MethodSource("bugs")
    void clusterCheckerDetectsInjectedBug(String bug, String faults) throws Exception {
        assertNotEquals("", run(true, "faults=" + faults, "rules=" + bug));
    }

    /** Runs a scenario and returns its findings. It gets its own network and disks if possible. */
    private String run(boolean violationExpected, String... settings) throws Exception {
        String skipReason = Scenarios.skipReason();
        if (skipReason != null) {
            System.out.println("SKIPPED: partitions, power cuts and full disks, because " + skipReason);
        }
        List<String> all = new ArrayList<>(List.of("seed=" + seed));
        all.addAll(List.of(settings));
        return Scenarios.run(ClusterScenario.class, skipReason == null, violationExpected, minutes, all);
    }
}
