package io.stave.mutation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.simulation.SimulationRunner;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.pitest.mutationtest.engine.MutationDetails;

/** Runs the simulation in another process, on an engine that has some mutants planted. */
record MutantSimulation(RandomMutants mutants, Path scratch) {

    /**
     * How a process has ended.
     *
     * @param seed the first seed that has not passed
     */
    record Outcome(boolean failed, long seed, String text) {}

    /** Simulates the seeds up to {@code end}, exclusive. Each of {@code planted} must be in a different class. */
    Outcome run(List<MutationDetails> planted, long first, long end, int cpuSeconds)
            throws IOException, InterruptedException {
        Path classes = Files.createTempDirectory(scratch, "mutants");
        for (MutationDetails mutant : planted) {
            mutants.write(mutant, classes);
        }
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx1g",
                        "-XX:+ExitOnOutOfMemoryError", // with EXIT_FAILED. A full heap would stop the runner's watchdog
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-ea",
                        "-Dstave.test.lockOrder=true",
                        "-Djava.io.tmpdir=" + classes,
                        "-cp",
                        classes + File.pathSeparator + System.getProperty("java.class.path"),
                        SimulationRunner.class.getName(),
                        Long.toString(first),
                        Long.toString(end),
                        Integer.toString(cpuSeconds))
                .redirectErrorStream(true)
                .start();
        try {
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            int exitCode = process.waitFor();
            assertTrue(exitCode == SimulationRunner.EXIT_FAILED || exitCode == SimulationRunner.EXIT_PASSED, output);
            String last =
                    output.lines().filter(line -> line.matches("-?\\d+ .*")).reduce("", (earlier, later) -> later);
            return new Outcome(exitCode == SimulationRunner.EXIT_FAILED, Long.parseLong(last.split(" ")[0]), last);
        } finally {
            process.destroyForcibly();
        }
    }
}
