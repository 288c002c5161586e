package io.stave.crash.byteman;

import io.stave.RecoveryReport;
import io.stave.crash.check.History;
import io.stave.crash.check.Verifier;
import io.stave.crash.store.Arming;
import io.stave.crash.store.ImageSaves;
import io.stave.crash.store.PartialMerges;
import io.stave.crash.store.Run;
import io.stave.crash.store.Settings;
import io.stave.crash.store.TableSwaps;
import io.stave.crash.store.Workload;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Outcome;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Rule.Kind;
import io.stave.crashtest.runner.Rule.Phase;
import io.stave.crashtest.runner.Runner;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Stream;

/** Runs one experiment of the suite, and checks the reopened store against the child's journals. */
final class SuiteRunner extends Runner {

    /** A child that needs longer to write, close or exit is considered hung. */
    private static final Duration HANG_TIMEOUT = Duration.ofMinutes(2);

    /** How long a running workload gets to reach a rule. It normally takes well under a second. */
    private static final Duration FIRE_TIMEOUT = Duration.ofSeconds(30);

    /** How long the workload keeps running after a failure or delay, so that its consequences can surface. */
    private static final int SOAK_MILLIS = 300;

    private static final String STORE_FAILED = "StoreFailedException";

    private final Experiment experiment;

    private final History history = new History();

    private Settings settings;
    private int swaps;

    private SuiteRunner(Experiment experiment, Scratch scratch, long seed) throws IOException {
        super(experiment.fault(), scratch, seed);
        this.experiment = experiment;
        this.settings = Settings.of(scratch.resolve("store"), scratch.directory("journals-1"), random.nextLong())
                .largeValues(fault.targets().get(0).name().startsWith("blob"))
                .compressed(random.nextBoolean() || Boolean.getBoolean("stave.crash.compressed"));
    }

    /** Runs an experiment, and leaves its store, journals and output in {@code scratch}. */
    static Outcome run(Experiment experiment, Scratch scratch, long seed) throws Exception {
        Runner runner = new SuiteRunner(experiment, scratch, seed);
        runner.inject();
        return runner.outcome();
    }

    @Override
    protected long acknowledged() {
        return history.acknowledged();
    }

    @Override
    protected OptionalLong lost() {
        return history.lost();
    }

    private boolean concurrent() {
        return experiment.operation().equals(Experiment.WORKLOAD);
    }

    /** The rules of one script run on a store with a keydir image. */
    private boolean usesImage() {
        return fault.targets().stream().allMatch(rule -> rule.script().endsWith("image.btm"));
    }

    /** Those of another get stores that drop. */
    private boolean drops() {
        return fault.targets().stream().anyMatch(rule -> rule.script().endsWith("drop.btm"));
    }

    private List<String> storeOptions() {
        return usesImage() ? List.of(ImageSaves.OPTION) : drops() ? List.of(TableSwaps.OPTION) : List.of();
    }

    @Override
    protected Jvm start(List<String> agent) throws Exception {
        Phase phase = fault.phase();
        if (phase == Phase.RECOVERY) {
            leaveCrashedStore();
        }
        if (!concurrent()) {
            List<String> arguments = new ArrayList<>(List.of(experiment.operation(), experiment.exception()));
            arguments.addAll(settings.toArguments());
            return Jvm.start(OperationWorkload.class, agent, arguments);
        }
        // Delays are armed at once: some delay what happens only early on, such as the first resize of the keydir.
        String arming = switch (phase) {
            case CREATE, RECOVERY -> Arming.FROM_START;
            case WORKLOAD -> fault.is(Kind.DELAY) ? Arming.FROM_START : Arming.afterWrites(random.nextInt(20, 400));
            case CLOSE -> Arming.ON_CLOSE;
        };
        List<String> options = new ArrayList<>(agent);
        options.add(arming);
        options.addAll(storeOptions());
        if (fault.is(Kind.KILL) && phase == Phase.WORKLOAD) {
            options.add(PartialMerges.OPTION);
        }
        return Jvm.start(Workload.class, options, settings.toArguments());
    }

    @Override
    protected int hit(Rule rule) {
        return concurrent() ? super.hit(rule) : experiment.hit();
    }

    @Override
    protected void drive(Jvm child) throws InterruptedException {
        if (concurrent()) {
            checkWorkload(child, driveWorkload(child));
        } else if (child.join(HANG_TIMEOUT) != 0) {
            problems.add("the operation did not behave as expected:\n" + child.output());
        }
        requireFired(child);
        swaps = child.lines(TableSwaps.SWAPPED).size();
    }

    /** Lets the workload run into the rules and ends it, unless a rule already has. Returns its exit code. */
    private int driveWorkload(Jvm child) throws InterruptedException {
        if (!child.waitUntil(HANG_TIMEOUT, () -> child.printed(Run.WARMED_UP) || child.printed(Run.STOPPED))
                && !child.hasEnded()) {
            throw new AssertionError("the workload hangs:\n" + child.output());
        }
        List<Rule> due = fault.targets().stream()
                .filter(rule -> rule.phase() != Phase.CLOSE)
                .toList();
        boolean reached = child.waitUntil(FIRE_TIMEOUT, () -> due.stream().allMatch(rule -> hasFired(child, rule)));
        if (reached && !due.isEmpty()) {
            if (fault.is(Kind.KILL)) {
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
        boolean errorsExpected = switch (experiment.exception()) {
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
                fault.is(Kind.KILL) && hasFired(child, fault.targets().get(0));
        int expectedExit = killedByRule ? Jvm.KILLED_BY_RULE : experiment.closes() ? 0 : Jvm.KILLED;
        boolean failedToOpen = fault.is(Kind.FAILURE) && exit == Workload.NOT_OPENED;
        if (exit != expectedExit && !failedToOpen) {
            problems.add("the child exited with " + exit + " instead of " + expectedExit + ":\n" + child.output());
        }
    }

    private void requireFired(Jvm child) {
        for (Rule rule : fault.rules()) {
            if (!hasFired(child, rule)) {
                problems.add("rule '" + rule.name() + "' never fired: check its condition, and that the "
                        + "'during' phase reaches " + rule.location());
            }
        }
    }

    @Override
    protected void verify() throws IOException {
        history.absorb(settings.journals(), History.NO_CUT);
        RecoveryReport recovery = Verifier.verify(settings.store(), settings.options(), history);
        if (!concurrent() && !experiment.exception().equals(STORE_FAILED) && !recovery.clean()) {
            problems.add("the store survived the fault but did not close cleanly: " + recovery.describe());
        }
        if (usesImage() && (!recovery.keydirRestored() || recovery.keydirRejected() != null)) {
            problems.add("recovery did not use the whole keydir image: " + recovery.describe());
        }
        if (swaps > 0) {
            TableSwaps.verify(settings.store(), swaps - 1L);
        }
        boolean mayBeEmpty = fault.targets().get(0).phase() == Phase.CREATE;
        if (history.acknowledged() == 0 && !mayBeEmpty) {
            problems.add("no write was acknowledged, so the run proves nothing");
        }
    }

    /**
     * Leaves a store that gives every step of recovery some work: sealed segments that are not yet truncated, and files
     * that the MANIFEST does not list.
     */
    private void leaveCrashedStore() throws Exception {
        try (Jvm child = Jvm.start(
                Workload.class, storeOptions(), settings.withoutMerge().toArguments())) {
            child.await(Run.WARMED_UP);
            // Segments are sealed in order, so a second hint file proves that the first segment is sealed.
            awaitFiles(child, 2, ".hint", 0);
            if (usesImage()) {
                awaitFiles(child, 100, ".table", 1024); // no longer those of the empty store
            }
            child.kill();
        }
        padOldestSegment();
        // The next child may write before a rule kills it, so the history must cover both. Checking a copy settles the
        // writes that were in flight at this crash and leaves the store itself unrecovered.
        history.absorb(settings.journals(), History.NO_CUT);
        Verifier.verifyCopy(settings.store(), scratch.resolve("copy"), settings.options(), history);
        Files.write(settings.store().resolve("00000000000fffff.seg"), new byte[100]);
        Files.write(settings.store().resolve("00000000000fffff.hint"), new byte[100]);
        settings = settings.epoch(2, scratch.directory("journals-2"));
    }

    /** Recovery leaves a few preallocated zeros in place, so this adds enough to have them truncated. */
    private void padOldestSegment() throws IOException {
        try (Stream<Path> files = Files.list(settings.store())) {
            Path oldest = files.filter(file -> file.toString().endsWith(".seg"))
                    .sorted()
                    .findFirst()
                    .orElseThrow();
            Files.write(oldest, new byte[Math.toIntExact(Files.size(oldest))], StandardOpenOption.APPEND);
        }
    }

    private void awaitFiles(Jvm child, int count, String suffix, long minLength)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + HANG_TIMEOUT.toNanos();
        while (true) {
            try (Stream<Path> files = Files.list(settings.store())) {
                if (files.filter(file -> file.toString().endsWith(suffix)
                                        && file.toFile().length() >= minLength)
                                .count()
                        >= count) {
                    return;
                }
            }
            if (child.hasEnded() || System.nanoTime() - deadline > 0) {
                throw new AssertionError("the workload wrote too few " + suffix + " files:\n" + child.output());
            }
            Thread.sleep(5);
        }
    }
}
