package io.stave.engine.enumeration;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.engine.support.Silence;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates a power loss at every file operation of every workload, and checks that each possible disk state recovers
 * to a correct store (I1 to I7, I10).
 *
 * <p>System properties:
 *
 * <ul>
 *   <li>{@code stave.crash.states}: the minimum number of states, reached by further rounds with new seeds
 *   <li>{@code stave.crash.workload}: a single workload to run
 *   <li>{@code stave.crash.seed}: the seed of the first round
 *   <li>{@code stave.crash.recoveries}: which recoveries are themselves crashed: {@code some}, {@code points} or
 *       {@code states} (see {@link NestedCrashMode}). The default is {@code some} for the state count of a normal
 *       build, and {@code points} for more
 *   <li>{@code stave.crash.point}, {@code stave.crash.state}: a single case to run, as printed by a failure
 * </ul>
 */
@Tag("proof")
class CrashStatesTest {

    /** Crash points tried per recording. */
    private static final int POINTS = TestDepth.of(4, Integer.MAX_VALUE, Integer.MAX_VALUE);

    private static final long MIN_STATES_PER_ROUND = TestDepth.of(1_000, 100_000, 100_000);

    private static final @Nullable String ONLY = System.getProperty("stave.crash.workload");
    private static final long FIRST_SEED = Long.getLong("stave.crash.seed", 1);
    private static final @Nullable String POINT = System.getProperty("stave.crash.point");
    private static final String STATE = System.getProperty("stave.crash.state", "everything");
    private static final long STATES =
            Long.getLong("stave.crash.states", ONLY == null ? TestDepth.of(1, 1, 10_000_000) : 0);

    private static final NestedCrashMode NESTED_CRASHES = NestedCrashMode.valueOf(
            System.getProperty("stave.crash.recoveries", STATES > MIN_STATES_PER_ROUND ? "points" : "some")
                    .toUpperCase(Locale.ROOT));

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @Test
    void everyCrashStateRecoversToAWorkingStore() {
        if (POINT != null) {
            replay(POINT);
            return;
        }
        List<Workload> workloads =
                ONLY == null ? TestDepth.some(List.of(Workload.values()), 3) : List.of(Workload.valueOf(ONLY));
        try (CrashEnumerator enumeration =
                new CrashEnumerator(Runtime.getRuntime().availableProcessors(), POINTS, NESTED_CRASHES)) {
            long seed = FIRST_SEED;
            do {
                round(enumeration, workloads, seed++);
                print("Crash states, seeds " + FIRST_SEED + " to " + (seed - 1) + ": " + enumeration.counts());
            } while (enumeration.counts().states() < STATES);
            if (ONLY == null) {
                long each = enumeration.counts().states() / (seed - FIRST_SEED);
                assertTrue(each >= MIN_STATES_PER_ROUND, each + " states per round");
            }
        }
    }

    private static void round(CrashEnumerator enumeration, List<Workload> workloads, long seed) {
        for (Workload workload : workloads) {
            long started = System.nanoTime();
            CrashCounts its = enumeration.enumerate(workload.record(seed));
            print(String.format(Locale.ROOT, "%-24s %5.1f s: %s", workload, (System.nanoTime() - started) / 1e9, its));
        }
    }

    private static void replay(String point) {
        Recording recording = Workload.valueOf(String.valueOf(ONLY)).record(FIRST_SEED);
        CrashCase crashCase = CrashCase.parse(recording, point, STATE);
        print(crashCase.describe());
        crashCase.checkOutcome();
        print("It is as it has to be.");
    }

    private static void print(String line) {
        System.out.println(line);
    }
}
