package io.stave;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Invariant I12: the JVM that runs the unit tests has no special flags, so the tested behaviour needs none. */
class NoFlagsTest {

    /** These only speed up JIT compilation and select the single-threaded garbage collector. */
    private static final Set<String> ALLOWED_FLAGS = Set.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");

    @Test
    void unitTestsRunWithoutJvmFlags() {
        List<String> flags = ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(argument -> argument.startsWith("-X") || argument.startsWith("--"))
                .filter(argument -> !ALLOWED_FLAGS.contains(argument))
                .toList();
        assertEquals(List.of(), flags);
    }
}
