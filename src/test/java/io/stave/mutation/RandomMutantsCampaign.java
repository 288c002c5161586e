package io.stave.mutation;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.engine.support.TestProperties;
import io.stave.mutation.MutantSimulation.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pitest.mutationtest.engine.MutationDetails;

/**
 * Measures the simulation with {@link RandomMutants}, of which it is the only killer. It prints the share that it has
 * killed, and the survivors. Whether one of those changes a result or a promise is left to the reader.
 *
 * <p>All mutants face the same seeds: those that the original code passes in {@code stave.mutants.seconds} of CPU time.
 * Each runs the first few alone, which kills most. The others run the remaining seeds in groups, since survivors would
 * otherwise take most of the time. A mutant counts as killed only if a seed fails with it alone.
 *
 * <p>{@code stave.test.seed} draws the sample, and {@code stave.mutants.count} is its size. Each outcome is appended to
 * a file in {@code target}, so the same seed resumes, and a higher count extends the sample. {@code stave.mutants.jobs}
 * is the number of processes.
 */
class RandomMutantsCampaign {

    private static final int COUNT = (int) TestProperties.number("stave.mutants.count", 100);
    private static final int CPU_SECONDS = (int) TestProperties.number("stave.mutants.seconds", 100);
    private static final int JOBS = (int)
            TestProperties.number("stave.mutants.jobs", Runtime.getRuntime().availableProcessors());

    private static final int RUNS_ALONE = 20;
    private static final int MAX_GROUP = 12;

    private static final String KILLED = "killed";
    private static final String UNDECIDED = "undecided";
    private static final String SURVIVED = "survived";

    /** In the journal, the name of the end of the seeds. */
    private static final String END = "end";

    /** In the journal, the name of what its outcomes depend on. */
    private static final String SETUP = "setup";

    private final long seed = TestProperties.seed(new Random().nextInt(1_000_000));
    private final long firstRun = seed << 20;
    private final Path journal = Path.of("target", "random-mutants-" + seed + ".tsv");
    private final RandomMutants mutants = new RandomMutants();
    private final Map<String, String> outcomes = new ConcurrentHashMap<>();

    private MutantSimulation simulation;

    @BeforeEach
    void resume(@TempDir Path scratch) throws IOException {
        simulation = new MutantSimulation(mutants, scratch);
        System.out.println("To resume, add -Dstave.test.seed=" + seed + ". The outcomes are in " + journal);
        if (Files.exists(journal)) {
            Files.readAllLines(journal).stream()
                    .map(line -> line.split("\t", 2))
                    .forEach(fields -> outcomes.put(fields[0], fields[1]));
        }
        String setup = CPU_SECONDS + " CPU-seconds, sources " + Long.toHexString(checksumOfSources());
        if (outcomes.isEmpty()) {
            record(SETUP, setup);
        }
        assertEquals(
                setup,
                outcomes.get(SETUP),
                "the code or the time limit has changed. Delete " + journal + ", or use another seed");
        long decided = outcomes.values().stream()
                .filter(outcome -> outcome.startsWith(KILLED) || outcome.equals(SURVIVED))
                .count();
        if (decided > 0) {
            System.out.println("Resuming after " + decided + " mutants");
        }
    }

    private static long checksumOfSources() throws IOException {
        CRC32C checksum = new CRC32C();
        for (String root : List.of("src/main/java", "src/test/java")) {
            try (Stream<Path> files = Files.walk(Path.of(root))) {
                for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
                    checksum.update(Files.readAllBytes(file));
                }
            }
        }
        return checksum.getValue();
    }

    @Test
    void simulationKillsRandomMutants() throws Exception {
        List<MutationDetails> sample = mutants.shuffled(seed).subList(0, COUNT);
        Stream<Job> alone = having("", sample).stream().map(mutant -> () -> runAlone(mutant));
        inParallel(Stream.concat(Stream.of(this::findEnd), alone));
        inParallel(groups(having(UNDECIDED, sample)).stream().map(group -> () -> runTogether(group)));

        List<MutationDetails> survivors = having(SURVIVED, sample);
        System.out.println("Killed " + (COUNT - survivors.size()) + " of " + COUNT + " within " + (end() - firstRun)
                + " runs. The survivors:");
        survivors.forEach(
                mutant -> System.out.println(RandomMutants.name(mutant) + "\n    " + RandomMutants.line(mutant)));
    }

    private void findEnd() throws Exception {
        if (!outcomes.containsKey(END)) {
            Outcome control = simulation.run(List.of(), firstRun, Long.MAX_VALUE, CPU_SECONDS);
            assertFalse(control.failed(), "without a mutant, seed " + control.text());
            record(END, Long.toString(control.seed()));
        }
    }

    private long end() {
        return Long.parseLong(outcomes.get(END));
    }

    private void runAlone(MutationDetails mutant) throws Exception {
        Outcome outcome = simulate(List.of(mutant), firstRun, firstRun + RUNS_ALONE);
        record(RandomMutants.name(mutant), outcome.failed() ? KILLED + "\t" + outcome.text() : UNDECIDED);
    }

    private void runTogether(List<MutationDetails> group) throws Exception {
        List<MutationDetails> alive = group;
        for (long next = firstRun + RUNS_ALONE; next < end() && !alive.isEmpty(); alive = having(UNDECIDED, group)) {
            Outcome outcome = simulate(alive, next, end());
            boolean explained = outcome.failed() && bisect(alive, outcome.seed());
            next = explained ? outcome.seed() : outcome.seed() + 1; // the same seed may kill another
        }
        for (MutationDetails survivor : alive) {
            record(RandomMutants.name(survivor), SURVIVED);
        }
    }

    /** Looks for a mutant that fails the run by itself, and returns whether it has found one. */
    private boolean bisect(List<MutationDetails> suspects, long run) throws Exception {
        List<MutationDetails> half = suspects.subList(0, (suspects.size() + 1) / 2);
        Outcome outcome = simulate(half, run, run + 1);
        if (outcome.failed() && half.size() == 1) {
            record(RandomMutants.name(half.get(0)), KILLED + "\t" + outcome.text());
            return true;
        }
        List<MutationDetails> next = outcome.failed() ? half : suspects.subList(half.size(), suspects.size());
        return !next.isEmpty() && bisect(next, run);
    }

    /** The limit ends mutants that only slow the store down. */
    private Outcome simulate(List<MutationDetails> planted, long first, long end) throws Exception {
        return simulation.run(planted, first, end, 2 * CPU_SECONDS);
    }

    /** A group has at most one mutant of each class. */
    private static List<List<MutationDetails>> groups(List<MutationDetails> all) {
        List<List<MutationDetails>> groups = new ArrayList<>();
        for (MutationDetails mutant : all) {
            List<MutationDetails> group = groups.stream()
                    .filter(other -> other.size() < MAX_GROUP)
                    .filter(other ->
                            other.stream().noneMatch(m -> m.getClassName().equals(mutant.getClassName())))
                    .findFirst()
                    .orElseGet(ArrayList::new);
            if (group.isEmpty()) {
                groups.add(group);
            }
            group.add(mutant);
        }
        return groups;
    }

    private List<MutationDetails> having(String outcome, List<MutationDetails> among) {
        return among.stream()
                .filter(mutant ->
                        outcomes.getOrDefault(RandomMutants.name(mutant), "").equals(outcome))
                .toList();
    }

    private synchronized void record(String name, String outcome) throws IOException {
        outcomes.put(name, outcome);
        Files.writeString(journal, name + "\t" + outcome + "\n", CREATE, APPEND);
        if (!name.equals(SETUP) && !name.equals(END) && !outcome.equals(UNDECIDED)) {
            System.out.println(name + "\t" + outcome);
        }
    }

    private interface Job extends Callable<Void> {
        void run() throws Exception;

        @Override
        default Void call() throws Exception {
            run();
            return null;
        }
    }

    private static void inParallel(Stream<Job> jobs) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(JOBS);
        try {
            for (Future<Void> job : jobs.map(threads::submit).toList()) {
                job.get();
            }
        } finally {
            threads.shutdownNow();
        }
    }
}
