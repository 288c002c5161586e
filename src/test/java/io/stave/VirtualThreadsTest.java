package io.stave;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.io.ChildJvm;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledForJreRange;
import org.junit.jupiter.api.condition.JRE;
import org.junit.jupiter.api.io.TempDir;

/**
 * No call may pin a virtual thread to its carrier. Monitors pin only before Java 24, so Java 21 is the strictest
 * runtime. {@link ArchitectureTest} has the static rules.
 */
@Tag("long")
@EnabledForJreRange(min = JRE.JAVA_21, disabledReason = "virtual threads need Java 21")
class VirtualThreadsTest {

    @Test
    void noCallPinsItsCarrier(@TempDir Path directory) throws Exception {
        ChildJvm.Outcome outcome = ChildJvm.run(List.of(
                ChildJvm.thisJava().resolve("bin/java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Djdk.virtualThreadScheduler.parallelism=1",
                "-Djdk.virtualThreadScheduler.maxPoolSize=1",
                "-Djava.io.tmpdir=" + directory,
                "-cp",
                System.getProperty("java.class.path"),
                VirtualThreadsProgram.class.getName(),
                directory.toString()));

        assertEquals("", outcome.out(), outcome.err());
        assertEquals(0, outcome.exit(), outcome.err());
    }
}
