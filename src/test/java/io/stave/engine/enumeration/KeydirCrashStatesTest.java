package io.stave.engine.enumeration;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.stave.TestDepth;
import io.stave.engine.keydir.ChosenKeydir;
import io.stave.engine.support.Silence;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Enumerates crash states for the workloads in which keydir implementations differ: close, merge and recovery. */
@Tag("proof")
class KeydirCrashStatesTest {

    /** Crash points tried per recording. */
    private static final int POINTS = TestDepth.of(12, 12, Integer.MAX_VALUE);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @ParameterizedTest
    @EnumSource(names = {"CLOSE_AND_OPEN", "RECOVER_WRITES_WHILE_LOADING", "BLOB_MERGED"})
    void everyCrashStateRecoversWithTheAlternativeKeydir(Workload workload) {
        assumeFalse(ChosenKeydir.isCompact(), "CrashStatesTest tries all workloads with the compact keydir");
        try (CrashEnumerator enumeration =
                new CrashEnumerator(Runtime.getRuntime().availableProcessors(), POINTS, NestedCrashMode.SOME)) {
            CrashCounts counts = enumeration.enumerate(workload.record(1));
            System.out.println(workload + " with " + ChosenKeydir.KIND + ": " + counts);
            assertTrue(counts.states() > 30, counts::toString);
        }
    }
}
