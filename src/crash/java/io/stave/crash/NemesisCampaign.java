package io.stave.crash;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.mutation.SeededBugs;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Commands, not a part of the build: {@code mvn verify -Dit.test=NemesisCampaign#nothing*}. A cluster to which
 * everything happens at once, from a seed; and one that something happens to at each step of each procedure.
 * {@code -Dstave.crash.minutes=} says for how long, {@code -Dstave.crash.seed=} repeats one as far as threads allow,
 * and {@code -Dstave.crash.schedule=} plays what an earlier run has printed.
 */
class NemesisCampaign {

    /** A bug that does not show in this time counts as not found. */
    private static final int MINUTES_FOR_BUG = 10;

    private static final int MINUTES_TO_SHORTEN = 20;

    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final int minutes = Integer.getInteger("stave.crash.minutes", 60);

    @BeforeAll
    static void needMachines() throws Exception {
        String obstacle = Trials.obstacle();
        assumeTrue(obstacle == null, () -> "SKIPPED: a cluster to which everything happens, for " + obstacle);
    }

    @Test
    void nothingIsLostWhateverHappensAtOnce() throws Exception {
        String given = System.getProperty("stave.crash.schedule");
        String found = given != null
                ? Trials.run(NemesisTrial.class, true, false, 0, List.of("seed=" + seed, "schedule=" + given))
                : Trials.run(NemesisTrial.class, true, false, minutes, List.of("seed=" + seed, "minutes=" + minutes));
        if (!found.isEmpty()) {
            throw new AssertionError("wrong, after this or a part of it: " + shorten(Schedule.foundIn(found)));
        }
    }

    /** Leaves out what is not needed to find the same again. */
    private Schedule shorten(Schedule found) throws Exception {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(MINUTES_TO_SHORTEN);
        Schedule shortest = found;
        for (int length = found.entries().size() / 2; length > 0; length /= 2) {
            for (int from = 0; from + length <= shortest.entries().size() && System.nanoTime() < end; ) {
                Schedule part = shortest.without(from, from + length);
                String again =
                        Trials.run(NemesisTrial.class, true, false, 0, List.of("seed=" + seed, "schedule=" + part));
                if (again.isEmpty()) {
                    from += length;
                } else {
                    shortest = part;
                }
            }
        }
        return shortest;
    }

    @Test
    void eachStepOfEachProcedureMayBeInterrupted() throws Exception {
        assertEquals(
                "",
                Trials.run(ProcedureTrial.class, true, false, minutes, List.of("seed=" + seed, "minutes=" + minutes)));
    }

    static List<String> bugs() {
        return SeededBugs.names();
    }

    /** Bugs that somebody chose who did not know the schedules. */
    @ParameterizedTest
    @MethodSource("bugs")
    void aSeededBugIsFound(String bug, @TempDir Path classes) throws Exception {
        SeededBugs.compile(bug, classes);
        String release = classes + File.pathSeparator + System.getProperty("java.class.path");
        assertNotEquals(
                "",
                Trials.run(
                        NemesisTrial.class,
                        true,
                        true,
                        MINUTES_FOR_BUG,
                        List.of("seed=" + seed, "minutes=" + MINUTES_FOR_BUG, "release=" + release)));
    }
}
