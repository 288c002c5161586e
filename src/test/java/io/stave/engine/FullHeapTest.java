package io.stave.engine;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Stave;
import io.stave.engine.io.ChildJvm;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Fills the heap of a new JVM, where the JDK's own code, linkage and class loading then fail too (I22). */
@Tag("long")
class FullHeapTest {

    @ParameterizedTest
    @ValueSource(strings = {"idle", "writing", "closing"})
    void nothingWaitsForEverAfterAFullHeap(String activity, @TempDir Path path) throws Exception {
        ChildJvm.Outcome outcome = ChildJvm.run(List.of(
                ChildJvm.thisJava().resolve("bin/java").toString(),
                "-Xmx16m",
                "-XX:+UseSerialGC",
                "-XX:-UseTLAB", // or each thread would keep some memory of its own
                "-XX:MarkSweepDeadRatio=0",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                FullHeapProgram.class.getName(),
                activity,
                path.toString()));
        assertEquals(0, outcome.exit(), outcome.err());
        try (Stave store = Stave.open(path.resolve("store"))) {
            for (byte writer = 0; writer < FullHeapProgram.WRITERS; writer++) {
                assertArrayEquals(store.get(new byte[] {writer, 0}), store.get(new byte[] {writer, 1}));
            }
        }
    }
}
