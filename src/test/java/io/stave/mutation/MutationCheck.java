package io.stave.mutation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.fail;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs mutation testing on demand, outside the normal build: {@code mvn test -Dtest=MutationCheck}. Each mutant is
 * compiled, and its listed tests run against it in a separate process; at least one must fail. The same tests must
 * first pass on the unmodified code.
 *
 * <p>{@code -Dstave.mutants=REGEX} selects mutants by name.
 */
class MutationCheck {

    private static final Pattern CHOSEN = Pattern.compile(System.getProperty("stave.mutants", ""));

    private static final long TIMEOUT_SECONDS = 600;

    @TempDir
    Path scratch;

    private final Map<String, String> testsBySimpleName = testsBySimpleName(testSources());

    /** The source root of the tests that the mutants name. */
    Path testSources() {
        return Path.of("src", "test", "java");
    }

    private static Map<String, String> testsBySimpleName(Path tests) {
        try (Stream<Path> files = Files.walk(tests)) {
            return files.map(file -> tests.relativize(file).toString())
                    .filter(file -> file.endsWith(".java"))
                    .map(file ->
                            file.substring(0, file.length() - ".java".length()).replace(File.separatorChar, '.'))
                    .collect(Collectors.toMap(
                            name -> name.substring(name.lastIndexOf('.') + 1), name -> name, (first, second) -> first));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A mutant that makes its tests hang also counts as killed. */
    long timeoutSeconds() {
        return TIMEOUT_SECONDS;
    }

    /** Further system properties for the tests. */
    List<String> properties() {
        return List.of();
    }

    /** Returns all candidate mutants. */
    List<Mutant> mutants() {
        return Mutants.engine();
    }

    /** Whether a mutant is selected for this run. */
    boolean chooses(Mutant mutant) {
        return CHOSEN.matcher(mutant.name()).find();
    }

    @TestFactory
    Stream<DynamicTest> everyMutantIsKilled() {
        List<Mutant> mutants = mutants().stream().filter(this::chooses).toList();
        TreeSet<String> tests = new TreeSet<>();
        mutants.forEach(mutant -> tests.addAll(mutant.tests()));
        Stream<DynamicTest> control = Stream.of(DynamicTest.dynamicTest(
                "unmodified code passes", () -> assertEquals(MutantTestRunner.EXIT_SURVIVED, runTests(null, tests))));
        return Stream.concat(
                control,
                mutants.stream().map(mutant -> DynamicTest.dynamicTest(mutant.name(), () -> assertKilled(mutant))));
    }

    private void assertKilled(Mutant mutant) throws Exception {
        Path classes = Files.createTempDirectory(scratch, "mutant");
        Mutation.compile(mutant, classes);
        int verdict = runTests(classes, mutant.tests());
        if (verdict == MutantTestRunner.EXIT_SURVIVED) {
            fail("'" + mutant + "' survived " + mutant.tests());
        }
        assertEquals(MutantTestRunner.EXIT_KILLED, verdict);
    }

    /** Runs the tests, against a mutant's classes if given. */
    private int runTests(@Nullable Path classes, Iterable<String> tests) throws Exception {
        String classPath = System.getProperty("java.class.path");
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx1g",
                "-XX:+UseSerialGC",
                "-ea",
                // The sample that a regular build runs may miss some mutants.
                "-Dproof=quick",
                "-Dstave.test.waitSeconds=30", // a mutant often makes a test wait for ever
                "-Djqwik.tries.default=15",
                // Some tests use the Chronicle keydir, which needs these flags.
                "--add-exports=jdk.compiler/com.sun.tools.javac.file=ALL-UNNAMED",
                "--add-opens=java.base/java.lang=ALL-UNNAMED",
                "--add-opens=java.base/java.lang.reflect=ALL-UNNAMED",
                "-cp",
                classes == null ? classPath : classes + File.pathSeparator + classPath,
                MutantTestRunner.class.getName()));
        command.addAll(1, properties());
        tests.forEach(test -> command.add(testsBySimpleName.get(test)));
        Path output = Files.createTempFile(scratch, "tests", ".txt");
        Process runner = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            // The unmodified code runs the tests of all mutants, so a sample's short timeout does not suit it.
            long seconds = classes == null ? Math.max(TIMEOUT_SECONDS, timeoutSeconds()) : timeoutSeconds();
            if (!runner.waitFor(seconds, TimeUnit.SECONDS)) {
                System.out.println("  the tests hang");
                return MutantTestRunner.EXIT_KILLED;
            }
        } finally {
            runner.destroyForcibly().waitFor();
        }
        report(output, runner.exitValue());
        return runner.exitValue();
    }

    private static void report(Path output, int verdict) throws IOException {
        List<String> lines = Files.readAllLines(output);
        if (verdict == MutantTestRunner.EXIT_KILLED) {
            lines.stream()
                    .filter(line -> line.startsWith(MutantTestRunner.KILLED_BY))
                    .forEach(line -> System.out.println("  " + line));
        } else {
            lines.forEach(line -> System.out.println("  | " + line));
        }
    }
}
