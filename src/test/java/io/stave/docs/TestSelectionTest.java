package io.stave.docs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests how {@code .ci/select} chooses long tests. */
@EnabledOnOs(OS.LINUX)
class TestSelectionTest {

    private static final String TABLE = """
            # Five entries, of which a budget of 40 seconds allows four.
            paths ^src/main/java/io/stave/engine/
             10 engine.log.LogTest
             10 engine.merge.MergeTest
             10 @step
            paths ^src/server/main/
             10 server.HttpTest
             10 server.RedisTest
            """;

    @TempDir
    Path directory;

    @Test
    void changedAreaAlwaysRunsAndTheRestTakeTurns() throws Exception {
        Set<String> others = new TreeSet<>();
        for (int commit = 0; commit < 6; commit++) {
            List<String> run = select(40, "commit-" + commit, "src/main/java/io/stave/engine/io/File.java");
            assertTrue(run.containsAll(Set.of("engine.log.LogTest", "engine.merge.MergeTest", "@step")), run::toString);
            assertEquals(4, run.size());
            run.stream().filter(name -> name.startsWith("server")).forEach(others::add);
        }
        assertEquals(Set.of("server.HttpTest", "server.RedisTest"), others);
    }

    @Test
    void changedTestComesFirstAndThenItsPackage() throws Exception {
        String changed =
                "src/main/java/io/stave/engine/merge/Merger.java\nsrc/server/test/java/io/stave/server/RedisTest.java";
        assertEquals(
                List.of("server.RedisTest", "engine.merge.MergeTest"),
                select(40, "commit", changed).subList(0, 2));
    }

    @Test
    void commitDeterminesTheSelection() throws Exception {
        assertEquals(select(20, "commit", ""), select(20, "commit", ""));
        assertEquals(5, select(50, "commit", "").size());
    }

    /** Returns the entries to run, having checked that each of the rest is reported as skipped. */
    private List<String> select(int budget, String commit, String changed) throws IOException, InterruptedException {
        Path table = Files.writeString(directory.resolve("table"), TABLE);
        Process select = new ProcessBuilder("bash", ".ci/select", table.toString(), String.valueOf(budget), commit)
                .redirectErrorStream(true)
                .start();
        try (OutputStream input = select.getOutputStream()) {
            input.write(changed.getBytes(UTF_8));
        }
        List<String> lines = select.inputReader(UTF_8).lines().toList();
        assertEquals(0, select.waitFor(), lines::toString);
        assertEquals(
                5, lines.stream().map(line -> line.split(" ")[1]).distinct().count(), lines::toString);
        assertTrue(lines.stream().allMatch(line -> line.matches("(run|skip) \\S+ 10")), lines::toString);
        return lines.stream()
                .filter(line -> line.startsWith("run"))
                .map(line -> line.split(" ")[1])
                .toList();
    }
}
