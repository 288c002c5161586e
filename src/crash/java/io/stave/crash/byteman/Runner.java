package io.stave.crash.byteman;

import io.stave.RecoveryReport;
import io.stave.crash.byteman.Rule.Kind;
import io.stave.crash.byteman.Rule.Phase;
import io.stave.crash.check.History;
import io.stave.crash.check.Verifier;
import io.stave.crash.store.Arming;
import io.stave.crash.store.Run;
import io.stave.crash.store.Settings;
import io.stave.crash.store.Workload;
import io.stave.crash.support.Jvm;
import io.stave.crash.support.Scratch;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs one experiment: starts a child JVM with the rules, waits for them to fire, ends the child, and checks the
 * reopened store against the child's journals.
 */
final class Runner {

    /** A child that needs longer to write, close or exit is considered hung. */
    private static final Duration HANG_TIMEOUT = Duration.ofMinutes(2);

    /** How long a running workload gets to reach a rule. It normally takes well under a second. */
    private static final Duration FIRE_TIMEOUT = Duration.ofSeconds(30);

    /** How long the workload keeps running after a failure or delay, so that its consequences can surface. */
    private static final int SOAK_MILLIS = 300;

    private static final String STORE_FAILED = "StoreFailedException";

    private final Experiment experiment;
    private final Scratch scratch;
    private final SplittableRandom random;
    private final History history = new History();
    private final Set<Rule> fired = new HashSet<>();
    private final List<String> problems = new ArrayList<>();
    private Settings settings;

    private Runner(Experiment experiment, Scratch scratch, long seed) throws IOException {
        this.experiment = experiment;
        this.scratch = scratch;
        this.random = new SplittableRandom(seed ^ experiment.name().hashCode());
        this.settings = Settings.of(scratch.resolve("store"), scratch.directory("journals-1"), random.nextLong())
                .compressed(random.nextBoolean() || Boolean.getBoolean("stave.crash.compressed"));
    }

    /** Runs an experiment, and leaves its store, journals and output in {@code scratch}. */
    static Outcome run(Experiment experiment, Scratch scratch, long seed) throws Exception {
        Runner runner = new Runner(experiment, scratch, seed);
        try {
            runner.inject();
            runner.verify();
        } catch (AssertionError | RuntimeException e) {
            runner.problems.add(e instanceof AssertionError ? e.getMessage() : stackTrace(e));
        }
        if (!runner.problems.isEmpty()) {
            runner.problems.add("store, journals, rules.btm and child.log are in " + scratch.path());
        }
        return new Outcome(
                experiment, runner.fired, runner.history.acknowledged(), runner.history.lost(), runner.problems);
    }

    private static String stackTrace(Throwable e) {
        StringWriter text = new StringWriter();
        e.printStackTrace(new PrintWriter(text));
        return text.toString()
                .lines()
                .filter(line -> !line.matches("\\s+at (org\\.|java\\.base/).*"))
                .collect(Collectors.joining("\n"));
    }

    private boolean concurrent() {
        return experiment.operation().equals(Experiment.WORKLOAD);
    }

    private void inject() throws Exception {
        Phase phase = experiment.targets().stream()
                .map(Rule::phase)
                .min(Phase::compareTo)
                .orElseThrow();
        if (phase == Phase.RECOVERY) {
            leaveCrashedStore();
        }
        try (Jvm child = start(phase)) {
            try {
                if (concurrent()) {
                    checkWorkload(child, drive(child));
                } else if (child.join(HANG_TIMEOUT) != 0) {
                    problems.add("the operation did not behave as expected:\n" + child.output());
                }
            } finally {
                child.kill();
                Files.writeString(scratch.resolve("child.log"), String.join("\n", child.lines("")) + '\n');
                recordFired(child);
            }
        }
    }

    private Jvm start(Phase phase) throws Exception {
        StringBuilder script = new StringBuilder();
        experiment.targets().forEach(rule -> script.append(scheduled(rule)));
        experiment.companions().forEach(rule -> script.append(rule.text()));
        String agent = Rules.agentOption(script.toString(), scratch.path());
        if (!concurrent()) {
            List<String> arguments = new ArrayList<>(List.of(experiment.operation(), experiment.exception()));
            arguments.addAll(settings.toArguments());
            return Jvm.start(OperationWorkload.class, List.of(agent), arguments);
        }
        // Delays are armed at once: some delay what happens only early on, such as the first resize of the keydir.
        String arming =
                switch (phase) {
                    case CREATE, RECOVERY -> Arming.FROM_START;
                    case WORKLOAD -> is(Kind.DELAY) ? Arming.FROM_START : Arming.afterWrites(random.nextInt(20, 400));
                    case CLOSE -> Arming.ON_CLOSE;
                };
        return Jvm.start(Workload.class, List.of(agent, arming), settings.toArguments());
    }

    private boolean is(Kind kind) {
        return experiment.targets().get(0).kind() == kind;
    }

    /** The rule's script text, with the hits on which it fires drawn from the seed. */
    private String scheduled(Rule rule) {
        if (rule.kind() == Kind.DELAY || rule.setting("every").isPresent()) {
            int period = Integer.parseInt(rule.setting("every").orElse("1"));
            return rule.textFiringEvery(random.nextInt((period + 1) / 2, 2 * period));
        }
        int lastHit = Integer.parseInt(rule.setting("hit").orElse("1"));
        return rule.textFiringOnce(concurrent() ? random.nextInt(1, lastHit + 1) : experiment.hit());
    }

    /** Lets the workload run into the rules and ends it, unless a rule already has. Returns its exit code. */
    private int drive(Jvm child) throws InterruptedException {
        if (!child.waitUntil(HANG_TIMEOUT, () -> child.printed(Run.WARMED_UP) || child.printed(Run.STOPPED))
                && !child.hasEnded()) {
            throw new AssertionError("the workload hangs:\n" + child.output());
        }
        List<Rule> due = experiment.targets().stream()
                .filter(rule -> rule.phase() != Phase.CLOSE)
                .toList();
        boolean reached = child.waitUntil(FIRE_TIMEOUT, () -> due.stream().allMatch(rule -> hasFired(child, rule)));
        if (reached && !due.isEmpty()) {
            if (is(Kind.KILL)) {
                return child.join(HANG_TIMEOUT);
            }
            if (experiment.exception().equals(STORE_FAILED)) {
                child.waitUntil(FIRE_TIMEOUT, () -> child.printed(Run.STOPPED));
            }
            Thread.sleep(SOAK_MILLIS);
        }
        if (!child.hasEnded()) {
            if (!experiment.closes()) {
                return child.kill();
            }
            try {
                child.send("stop");
            } catch (IOException e) {
                // The child has just exited. Its exit code says why.
            }
        }
        return child.join(HANG_TIMEOUT);
    }

    private void checkWorkload(Jvm child, int exit) {
        List<String> errors = Stream.of(Run.STOPPED, Run.ERROR)
                .flatMap(tag -> child.lines(tag).stream())
                .toList();
        boolean errorsExpected =
                switch (experiment.exception()) {
                    case Experiment.ANY -> true;
                    case Experiment.NOTHING -> errors.isEmpty();
                    case STORE_FAILED -> child.printed(Run.STOPPED) && !child.printed(Run.ERROR);
                    default -> !errors.isEmpty() && errors.stream().allMatch(e -> e.contains(experiment.exception()));
                };
        if (!errorsExpected) {
            problems.add("expected the store to throw " + experiment.exception() + ", got " + errors);
        }
        child.lines(Run.VIOLATION).stream().limit(5).forEach(line -> problems.add("while running: " + line));
        boolean killedByRule =
                is(Kind.KILL) && hasFired(child, experiment.targets().get(0));
        int expectedExit = killedByRule ? Jvm.KILLED_BY_RULE : experiment.closes() ? 0 : Jvm.KILLED;
        boolean failedToOpen = is(Kind.FAILURE) && exit == Workload.NOT_OPENED;
        if (exit != expectedExit && !failedToOpen) {
            problems.add("the child exited with " + exit + " instead of " + expectedExit + ":\n" + child.output());
        }
    }

    private static boolean hasFired(Jvm child, Rule rule) {
        return child.lines(Rule.FIRED).contains(Rule.FIRED + rule.name());
    }

    private void recordFired(Jvm child) {
        for (Rule rule : experiment.rules()) {
            if (hasFired(child, rule)) {
                fired.add(rule);
            } else {
                problems.add("rule '" + rule.name() + "' never fired: check its condition, and that the "
                        + "'during' phase reaches " + rule.location());
            }
        }
    }

    private void verify() throws IOException {
        history.absorb(settings.journals(), History.NO_CUT);
        RecoveryReport recovery = Verifier.verify(settings.store(), settings.options(), history);
        if (!concurrent() && !experiment.exception().equals(STORE_FAILED) && !recovery.clean()) {
            problems.add("the store survived the fault but did not close cleanly: " + recovery.describe());
        }
        boolean mayBeEmpty = experiment.targets().get(0).phase() == Phase.CREATE;
        if (history.acknowledged() == 0 && !mayBeEmpty) {
            problems.add("no write was acknowledged, so the run proves nothing");
        }
    }

    /**
     * Leaves a store that gives every step of recovery some work: sealed segments that are not yet truncated, and files
     * that the MANIFEST does not list.
     */
    private void leaveCrashedStore() throws Exception {
        try (Jvm child =
                Jvm.start(Workload.class, List.of(), settings.withoutMerge().toArguments())) {
            child.await(Run.WARMED_UP);
            awaitSealedSegment(child);
            child.kill();
        }
        // The next child may write before a rule kills it, so the history must cover both. Checking a copy settles the
        // writes that were in flight at this crash and leaves the store itself unrecovered.
        history.absorb(settings.journals(), History.NO_CUT);
        Verifier.verifyCopy(settings.store(), scratch.resolve("copy"), settings.options(), history);
        Files.write(settings.store().resolve("00000000000fffff.seg"), new byte[100]);
        Files.write(settings.store().resolve("00000000000fffff.hint"), new byte[100]);
        settings = settings.epoch(2, scratch.directory("journals-2"));
    }

    /** Segments are sealed in order, so a second hint file proves that the first segment is sealed. */
    private void awaitSealedSegment(Jvm child) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + HANG_TIMEOUT.toNanos();
        while (true) {
            try (Stream<Path> files = Files.list(settings.store())) {
                if (files.filter(file -> file.toString().endsWith(".hint")).count() >= 2) {
                    return;
                }
            }
            if (child.hasEnded() || System.nanoTime() - deadline > 0) {
                throw new AssertionError("the workload sealed no segment:\n" + child.output());
            }
            Thread.sleep(5);
        }
    }
}
