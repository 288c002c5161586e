package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.io.Closeable;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the loss and return of the voting region, with real servers and a network between the regions. */
@Tag("long")
@Tag("proof")
class RegionCrashIT {

    private static final Duration TIMEOUT = Duration.ofMinutes(20);

    @Test
    void secondaryRegionTakesOverWithAllReplicatedData() throws Exception {
        String skipReason = Namespace.skipReason(List.of("ip", "tc", "nsenter"));
        assumeTrue(skipReason == null, "SKIPPED: " + skipReason);
        Scratch scratch = Scratch.create("regions");
        try (Closeable unused = Scenarios.lockForLargeScenario();
                Jvm scenario = Jvm.start(
                        Namespace.MACHINE,
                        RegionScenario.class,
                        List.of(),
                        List.of(scratch.path().toString()))) {
            int exit = scenario.join(TIMEOUT);
            System.out.println(scenario.output());
            assertEquals(0, exit, () -> "evidence in " + scratch.path());
            scratch.delete();
        }
    }
}
