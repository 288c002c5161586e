package io.stave.docs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.JarFile;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the manual's crash test outside the checkout, with only the jars that an application would have. */
class CrashTestJarsIT {

    private static final String LAUNCHER = """
            class Launcher {
                public static void main(String[] arguments) throws Exception {
                    OrdersTest.class.getDeclaredMethod("everyOrderIsIndexed").invoke(new OrdersTest());
                }
            }
            """;

    private final String example = String.join(
                    "\n",
                    Pages.page("docs/manual/CRASH-TESTS.md")
                            .blocks("java")
                            .get(1)
                            .lines())
            + '\n';

    @TempDir
    Path project;

    @Test
    void twoPutsFailAtTheFirst() throws Exception {
        String output = run(example, 1, "after write 1");

        long line = example.substring(0, example.indexOf(".put(")).lines().count();
        assertTrue(
                output.matches("(?s).*killed after the write\\s+at \\S+\\(OrdersTest.java:" + line + "\\).*"), output);
        assertTrue(output.contains("repeat with: .only(\"after write 1\").seed("), output);
        String kept = output.replaceFirst("(?s).*? are in ([^\n]+).*", "$1");
        assertTrue(Files.exists(Path.of(kept, "store", "MANIFEST")), output);
    }

    @Test
    void replayFindsTheBugAndARealKillConfirmsIt() throws Exception {
        String output = run(example, 1, "replay");

        assertTrue(output.matches("(?s).*FAILED replay after write 1\\s.*confirmed by a real kill.*"), output);
    }

    @Tag("long")
    @Test
    void transactionPasses() throws Exception {
        String fixed = example.replaceFirst(
                "(table.*)\\.put\\((.*)\\s+(table.*)\\.put\\((.*)",
                "store.transaction(tx -> { tx.put($1, $2 tx.put($3, $4 return null; });");

        String output = run(fixed, 0, "after write,batch: last record,fsync fails: segment");

        assertTrue(output.contains("PASSED: 3 of 3 rules fired"), output);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "-cli"})
    void otherJarsContainNothingOfIt(String classifier) throws IOException {
        try (JarFile jar = new JarFile(jar(classifier))) {
            assertEquals(
                    List.of(),
                    jar.stream()
                            .filter(entry -> entry.getName().startsWith("io/stave/crash"))
                            .toList());
        }
    }

    private static String jar(String classifier) {
        String version = Pages.version();
        Path jar = Pages.root()
                .resolve("target/stave-" + version + classifier + ".jar")
                .toAbsolutePath();
        assumeTrue(Files.exists(jar), "SKIPPED: run 'mvn package' to build the jars");
        return jar.toString();
    }

    private String run(String source, int exitCode, String faults) throws Exception {
        String classPath = Stream.concat(
                        Stream.of(project.toString(), jar(""), jar("-crashtest")),
                        Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                                .filter(entry ->
                                        entry.matches(".*(agrona|byteman|junit|opentest4j|apiguardian)-[^/]*\\.jar")))
                .collect(Collectors.joining(File.pathSeparator));
        Path file = Files.writeString(project.resolve("OrdersTest.java"), source + LAUNCHER);
        assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, "-cp", classPath, file.toString()));
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        Process process = new ProcessBuilder(
                        java,
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        classPath,
                        "-Dbyteman=" + faults,
                        "-Dstave.crash.seed=" + System.getProperty("stave.crash.seed", ""),
                        "Launcher")
                .directory(project.toFile())
                .redirectErrorStream(true)
                .start();
        try {
            String output = new String(process.getInputStream().readAllBytes(), UTF_8);
            assertEquals(exitCode, process.waitFor(), output);
            return output;
        } finally {
            process.destroyForcibly();
        }
    }
}
