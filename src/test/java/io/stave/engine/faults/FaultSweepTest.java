package io.stave.engine.faults;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.engine.io.Fault;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fails the k-th file operation, for every k, in everything a store does (I8). Reads must keep working, acknowledged
 * writes must be present and failed ones invisible. The store must continue or reject writes, close without leaks, and
 * reopen after a crash.
 */
@Tag("proof")
class FaultSweepTest {

    /** Stride between the operations that are made to fail. */
    private static final int STEP = TestDepth.of(31, 1, 1);

    private static long operations;

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @AfterAll
    static void count() {
        System.out.printf("Faults: %,d lives, in each of which another operation failed%n", operations);
    }

    static List<Arguments> sweeps() {
        List<Arguments> sweeps = new ArrayList<>();
        for (FaultScenario action : FaultScenario.values()) {
            for (Fault fault : List.of(Fault.EIO, Fault.EIO_LATE, Fault.ENOSPC, Fault.SHORT_WRITE)) {
                if (action.onlyReads() && fault != Fault.EIO) {
                    continue;
                }
                sweeps.add(Arguments.of(action, fault, false));
                if (fault != Fault.EIO_LATE) {
                    sweeps.add(Arguments.of(action, fault, true));
                }
            }
        }
        return TestDepth.some(sweeps, 3);
    }

    /** The notice that precedes the deletion of a blob may stop the store, but must not fail a committed write. */
    @Test
    void writeThatReplacesABlobSurvivesAnyFailedOperation() throws IOException {
        FaultImage image = FaultImage.of(FaultScenario.BLOB.image());
        int k = 1;
        while (new FaultRun(image, FaultScenario.BLOB, k, Fault.SHORT_WRITE, true).run() > 0) {
            k++;
        }
        assertTrue(k > 10, "only " + k + " writes");
    }

    @ParameterizedTest(name = "{0}, {1}, ever after: {2}")
    @MethodSource("sweeps")
    void storeSurvivesFailureOfAnyFileOperation(Object action, Fault fault, boolean permanently) throws IOException {
        FaultScenario does = (FaultScenario) action;
        FaultImage image = FaultImage.of(does.image());
        long failures;
        int k = 1;
        do {
            try {
                failures = new FaultRun(image, does, k, fault, permanently).run();
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError(fault + " at operation " + k + (permanently ? " and all later ones" : ""), e);
            }
            k += STEP;
        } while (failures > 0);
        operations += k / STEP - 1;
        assertTrue(k > 1 + STEP, "no fault was injected");
    }
}
