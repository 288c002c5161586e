package io.stave.cli.tour;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.cli.Main;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a tour process that is stopped halfway leaves nothing behind. */
@Tag("long")
class TourProcessTest {
    private static final int TERMINATED = 128 + 15;
    private static final int KILLED = 128 + 9;

    @TempDir
    Path folder;

    @TempDir
    Path temp;

    @BeforeEach
    void fillFolder() throws IOException {
        for (int i = 0; i < 6000; i++) {
            Files.writeString(folder.resolve("file" + i), "content " + i);
        }
    }

    @Test
    void stoppingTheTourRemovesItsStoreAndChildProcess() throws Exception {
        Process tour = startTourWithWritingChild();
        List<ProcessHandle> children = tour.descendants().toList();
        assertEquals(1, children.size(), "the child that writes");
        tour.destroy();
        assertTrue(tour.waitFor(600, TimeUnit.SECONDS));
        assertEquals(TERMINATED, tour.exitValue());
        assertFalse(children.get(0).isAlive());
        try (Stream<Path> left = Files.list(temp)) {
            assertEquals(List.of(), left.toList());
        }
    }

    @Test
    void childDoesNotOutliveAParentThatIsKilled() throws Exception {
        Process tour = startTourWithWritingChild();
        List<ProcessHandle> children = tour.descendants().toList();
        assertEquals(1, children.size(), "the child that writes");
        tour.destroyForcibly();
        assertEquals(KILLED, tour.waitFor());
        while (runs(children.get(0))) {
            Thread.sleep(5);
        }
    }

    /** Where no process reaps orphans, as in some containers, an exited process remains a zombie. */
    private static boolean runs(ProcessHandle process) {
        try {
            return process.isAlive()
                    && !Files.readString(Path.of("/proc/" + process.pid() + "/stat"))
                            .contains(") Z ");
        } catch (IOException e) {
            return process.isAlive();
        }
    }

    private Process startTourWithWritingChild() throws Exception {
        Process tour = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        "tour",
                        "--temp",
                        temp.toString(),
                        folder.toString())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        while (!segmentExists()) {
            assertTrue(tour.isAlive(), "the tour ended before its child began");
            Thread.sleep(5);
        }
        return tour;
    }

    private boolean segmentExists() throws IOException {
        try (Stream<Path> files =
                Files.find(temp, 3, (path, attributes) -> path.toString().endsWith(".seg"))) {
            return files.findAny().isPresent();
        } catch (UncheckedIOException e) {
            return false; // files come and go
        }
    }
}
