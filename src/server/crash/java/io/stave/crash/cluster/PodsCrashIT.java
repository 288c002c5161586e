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

/** Tests the manifests in {@code src/server/package/kubernetes} under simulated Kubernetes pod events. */
@Tag("long")
class PodsCrashIT {

    @Test
    void serverGrowsIntoAClusterThatSurvivesNewIpsAndDisks() throws Exception {
        String skipReason = Namespace.skipReason(List.of("ip", "tc", "nsenter", "bash"));
        assumeTrue(skipReason == null, "SKIPPED: " + skipReason);
        Scratch scratch = Scratch.create("pods");
        try (Closeable unused = Scenarios.lockForLargeScenario();
                Jvm scenario = Jvm.start(
                        Namespace.MACHINE,
                        PodsScenario.class,
                        List.of(),
                        List.of(scratch.path().toString()))) {
            int exit = scenario.join(Duration.ofMinutes(20));
            System.out.println(scenario.output());
            assertEquals(0, exit, () -> "evidence in " + scratch.path());
            scratch.delete();
        }
    }
}
