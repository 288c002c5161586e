package io.stave.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ClassPaths;
import io.stave.Stave;
import io.stave.TestDepth;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Races {@code close} against all other operations, many times, in a child process. */
@Tag("proof")
class CloseRacesTest {

    private static final int ROUNDS = TestDepth.of(15, 50, 1_000);

    @TempDir
    Path path;

    @Tag("long")
    @Test
    void closeIsSafeDuringReadsWritesAndMerges() throws Exception {
        run(Path.of(System.getProperty("java.home")));
    }

    private void run(Path java) throws Exception {
        Path out = path.resolve("out");
        String classPath = ClassPaths.of(Stave.class, CloseRaces.class, CloseHelper.class);
        Process process = new ProcessBuilder(
                        java.resolve("bin/java").toString(),
                        "-Xmx128m",
                        "-cp",
                        classPath,
                        CloseRaces.class.getName(),
                        path.resolve("store").toString(),
                        Integer.toString(ROUNDS),
                        "1")
                .redirectErrorStream(true)
                .redirectOutput(out.toFile())
                .start();
        boolean ended = process.waitFor(600, TimeUnit.SECONDS);
        process.destroyForcibly().waitFor();
        String output = Files.readString(out);
        assertTrue(ended, "the child process hangs\n" + output);
        assertEquals(0, process.exitValue(), output);
        assertTrue(output.contains("DONE " + ROUNDS), output);
    }
}
