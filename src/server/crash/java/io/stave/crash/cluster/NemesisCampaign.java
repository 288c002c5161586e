package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.mutation.SeededBugs;
import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fault injection campaigns, run on demand and not by the build: {@code mvn -f src verify -Donly=server
 * -Dcampaign=NemesisCampaign#nothing*}. One kind injects overlapping random faults from a seed. The other interrupts
 * each step of each procedure.
 *
 * <p>{@code -Dstave.crash.minutes=} sets the duration, {@code -Dstave.crash.seed=} repeats a run as far as thread
 * scheduling allows, {@code -Dstave.crash.schedule=} replays a schedule printed by an earlier run, and
 * {@code -Dstave.crash.release=} names the jar of an earlier release that the nodes start with.
 */
class NemesisCampaign {

    /** A bug that no scenario exposes within this time counts as not found. */
    private static final int MINUTES_FOR_BUG = 90;

    private static final int MINUTES_TO_SHORTEN = 20;

    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final int minutes = Integer.getInteger("stave.crash.minutes", 60);
    private final String release = System.getProperty("stave.crash.release");

    @BeforeAll
    static void assumeNamespaces() throws Exception {
        String skipReason = Scenarios.skipReason();
        assumeTrue(skipReason == null, () -> "SKIPPED: cluster fault injection, because " + skipReason);
    }

    @Test
    void nothingIsLostUnderConcurrentFaults() throws Exception {
        String given = System.getProperty("stave.crash.schedule");
        String found = given != null ? play(given) : run(NemesisScenario.class, false, minutes, firstRelease());
        if (!found.isEmpty()) {
            throw new AssertionError("violation found; shrunk schedule: " + shorten(Schedule.foundIn(found)));
        }
    }

    private String play(String schedule) throws Exception {
        return run(NemesisScenario.class, false, 0, "schedule=" + schedule, firstRelease());
    }

    private String firstRelease() {
        return "release=" + Objects.requireNonNullElse(release, System.getProperty("java.class.path"));
    }

    private Schedule shorten(Schedule found) {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(MINUTES_TO_SHORTEN);
        return found.shortened(part -> System.nanoTime() < end
                && !assertDoesNotThrow(() -> play(part.toString())).isEmpty());
    }

    /** The procedures and initial shard counts to test. With several shards, replicas move. */
    static List<String> procedures() {
        return List.of(
                "procedures=BOOTSTRAP,JOIN,REMOVE,REPLACE,RESTART,ROLL_BACK_DISK,RECOVER",
                "procedures=JOIN,REMOVE,REPLACE,RESTART,ROLL_BACK_DISK,RECOVER shards=3",
                "procedures=SPLIT_SHARD");
    }

    @ParameterizedTest
    @MethodSource("procedures")
    void eachReconfigurationStepSurvivesAFault(String procedures) throws Exception {
        assertEquals("", run(ProcedureScenario.class, false, minutes, procedures.split(" ")));
    }

    @Test
    void eachUpgradeStepSurvivesAFault() throws Exception {
        assumeTrue(
                release != null, "SKIPPED: upgrades, because -Dstave.crash.release names no jar of an earlier release");
        assertEquals("", run(ProcedureScenario.class, false, minutes, "procedures=UPGRADE", "release=" + release));
    }

    /** The bugs that no simulation finds, or all whose names contain {@code -Dstave.crash.bug=}. */
    static List<String> bugs() {
        String chosen = System.getProperty("stave.crash.bug");
        return chosen == null
                ? SeededBugs.missedBySimulations()
                : SeededBugs.names().stream()
                        .filter(name -> name.contains(chosen))
                        .toList();
    }

    /** The bugs were chosen without knowledge of the schedules. */
    @ParameterizedTest
    @MethodSource("bugs")
    void aSeededBugIsDetectedByFaultInjection(String bug, @TempDir Path classes) throws Exception {
        SeededBugs.compile(bug, classes);
        boolean isFound = finds(NemesisScenario.class, classes);
        for (Iterator<String> next = procedures().iterator(); !isFound && next.hasNext(); ) {
            isFound = finds(ProcedureScenario.class, classes, next.next().split(" "));
        }
        assertTrue(isFound, bug);
    }

    /** A scenario also fails on an overloaded machine, so it must pass for equally long without the bug. */
    private boolean finds(Class<?> scenario, Path bug, String... settings) throws Exception {
        List<String> seeded = new ArrayList<>(List.of(settings));
        seeded.add("release=" + bug + File.pathSeparator + System.getProperty("java.class.path"));
        long start = System.nanoTime();
        if (run(scenario, true, MINUTES_FOR_BUG, seeded.toArray(String[]::new)).isEmpty()) {
            return false;
        }
        int taken = 1 + (int) TimeUnit.NANOSECONDS.toMinutes(System.nanoTime() - start);
        assertEquals("", run(scenario, false, taken, settings), "without the bug");
        return true;
    }

    private String run(Class<?> scenario, boolean violationExpected, int longest, String... settings) throws Exception {
        List<String> all = new ArrayList<>(List.of("seed=" + seed, "minutes=" + longest));
        all.addAll(List.of(settings));
        return Scenarios.run(scenario, true, violationExpected, longest, all);
    }
}
