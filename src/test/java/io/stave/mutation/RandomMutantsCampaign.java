package io.stave.mutation;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.simulation.SimulationRunner;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pitest.mutationtest.engine.MutationDetails;

/**
 * Measures the simulation with {@link RandomMutants}, of which it is the only killer. It prints the share that it has
 * killed, and the survivors. Whether one of those changes a result or a promise takes a person to decide.
 *
 * <p>{@code stave.test.seed} draws the sample, and {@code stave.mutants.count} is its size. Each outcome is appended to
 * a file in {@code target}, so the same seed resumes, and a higher count extends the sample.
 * {@code stave.mutants.seconds} limits the CPU time per mutant, and {@code stave.mutants.jobs} the number of processes.
 */
class RandomMutantsCampaign {

    private static final int COUNT = Integer.getInteger("stave.mutants.count", 100);
    private static final int CPU_SECONDS = Integer.getInteger("stave.mutants.seconds", 100);
    private static final int JOBS =
            Integer.getInteger("stave.mutants.jobs", Runtime.getRuntime().availableProcessors());

    private static final String KILLED = "killed";
    private static final String SURVIVED = "survived";

    /** A killer must pass on these seeds without a mutant. */
    private static final String CONTROL = "no mutant";

    private final long seed = Long.getLong("stave.crash.seed", new Random().nextInt(1_000_000));
    private final Path journal = Path.of("target", "random-mutants-" + seed + ".tsv");
    private final RandomMutants mutants = new RandomMutants();
    private final Map<String, String> outcomes = new ConcurrentHashMap<>();

    @TempDir
    Path scratch;

    @Test
    void simulationKillsRandomMutants() throws Exception {
        System.out.println("To resume, add -Dstave.test.seed=" + seed + ". The outcomes are in " + journal);
        if (Files.exists(journal)) {
            Files.readAllLines(journal).stream()
                    .map(line -> line.split("\t", 2))
                    .forEach(fields -> outcomes.put(fields[0], fields[1]));
        }
        List<MutationDetails> sample = mutants.shuffled(seed).subList(0, COUNT);
        if (!outcomes.containsKey(CONTROL)) {
            String control = simulate(scratch);
            assertTrue(control.startsWith(SURVIVED), "the simulation fails without a mutant: " + control);
            record(CONTROL, control);
        }
        ExecutorService jobs = Executors.newFixedThreadPool(JOBS);
        try {
            for (Future<Void> job :
                    jobs.invokeAll(sample.stream().map(this::trial).toList())) {
                job.get();
            }
        } finally {
            jobs.shutdownNow();
        }
        report(sample);
    }

    private Callable<Void> trial(MutationDetails mutant) {
        return () -> {
            if (!outcomes.containsKey(RandomMutants.name(mutant))) {
                Path classes = Files.createTempDirectory(scratch, "mutant");
                mutants.write(mutant, classes);
                record(RandomMutants.name(mutant), simulate(classes));
            }
            return null;
        };
    }

    private String simulate(Path classes) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx1g",
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-ea",
                        "-Dstave.test.lockOrder=true",
                        "-Djava.io.tmpdir=" + classes,
                        "-cp",
                        classes + File.pathSeparator + System.getProperty("java.class.path"),
                        SimulationRunner.class.getName(),
                        Long.toString(seed << 20),
                        Integer.toString(CPU_SECONDS))
                .redirectErrorStream(true)
                .start();
        try {
            String output = new String(process.getInputStream().readAllBytes());
            int exitCode = process.waitFor();
            assertFalse(exitCode != SimulationRunner.EXIT_FAILED && exitCode != SimulationRunner.EXIT_PASSED, output);
            return (exitCode == SimulationRunner.EXIT_FAILED ? KILLED : SURVIVED) + "\t"
                    + output.lines().reduce("", (earlier, later) -> later);
        } finally {
            process.destroyForcibly();
        }
    }

    private synchronized void record(String name, String outcome) throws IOException {
        outcomes.put(name, outcome);
        Files.writeString(journal, name + "\t" + outcome + "\n", CREATE, APPEND);
        System.out.println(outcome + "\t" + name);
    }

    private void report(List<MutationDetails> sample) {
        List<MutationDetails> survivors = sample.stream()
                .filter(mutant -> outcomes.get(RandomMutants.name(mutant)).startsWith(SURVIVED))
                .toList();
        System.out.println(
                "Killed " + (sample.size() - survivors.size()) + " of " + sample.size() + ". The survivors:");
        survivors.forEach(
                mutant -> System.out.println(RandomMutants.name(mutant) + "\n    " + RandomMutants.line(mutant)));
    }
}
