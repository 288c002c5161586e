package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.TransferBuffers;
import io.stave.engine.lock.Platform;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One run: a store, the parties that use it, and the model that they are compared with. */
final class Simulation {

    /** Whether the log includes the store's own log, and each change of a file. */
    private static final boolean VERBOSE = Boolean.getBoolean("stave.simulation.verbose");

    /** A run takes no further step after this much work. A few long runs would otherwise take most of the time. */
    private static final long MAX_POINTS = 400_000;

    /** Each checkpoint keeps several copies of the store on the heap. */
    private static final long MAX_DISK_BYTES = 16 << 20;

    /** In a young process, the sum of two times passes for their difference. */
    private static final int MAX_PROCESS_SECONDS = 1 << 30;

    private static final int MAX_REAL_COPIES = 4;
    private static final int MAX_COMBINATIONS = 20;

    final Configuration configuration;
    final VirtualScheduler scheduler;
    final Hardware hardware;
    final KeyUniverse keys;
    final History history;
    final Reads reads;
    final Workload workload;
    final Ledger ledger = new Ledger();
    final CommitVersions commits = new CommitVersions();
    final Host host;
    final Views views = new Views(this);
    final Handles handles = new Handles(this);
    final Uploads uploads = new Uploads(this);
    final ReaderProcess reader = new ReaderProcess(this);
    final Followers followers = new Followers(this);
    final Backups backups = new Backups(this);
    final Generations generations = new Generations(this);
    final Repairs repairs = new Repairs(this);
    final Reports reports = new Reports(this);
    final Promises promises = new Promises(this);

    /** The warnings in the log of any store. */
    final List<String> warnings = new ArrayList<>();

    /** Stands between the checks and the store. Only the tests of the checks replace it. */
    UnaryOperator<Stave> lie = UnaryOperator.identity();

    private final Scenario scenario;
    private final List<String> log = new ArrayList<>();
    private final Set<Milestone> reached = EnumSet.noneOf(Milestone.class);
    private int calls;
    private int realCopies;

    /** The number of combinations that {@link #inTurn} has gone through. */
    private int combinations = 1;

    /**
     * How a run has ended.
     *
     * @param log what it has done, for a person to read
     * @param trace a hash of its file operations
     */
    record Result(
            @Nullable Throwable failure,
            List<String> log,
            Set<Milestone> reached,
            Ledger ledger,
            long trace,
            int calls,
            long nanos) {}

    private Simulation(Scenario scenario) {
        this.scenario = scenario;
        this.configuration = scenario.configuration();
        this.scheduler = new VirtualScheduler(
                configuration.switchRate(),
                configuration.stallRate(),
                configuration.processors(),
                TimeUnit.SECONDS.toNanos(new Dice(~scenario.seed()).upTo(MAX_PROCESS_SECONDS) - 1));
        this.hardware = new Hardware(this);
        this.keys = new KeyUniverse(configuration.shape(), configuration.keys());
        this.history = new History(keys.count());
        this.reads = new Reads(keys);
        this.workload = new Workload(this);
        this.host = new Host(this);
    }

    static Result run(Scenario scenario) {
        return run(
                scenario,
                scenario.isDrill() ? (run, dice) -> run.host.close(dice) : (run, dice) -> run.promises.atTheEnd(dice));
    }

    /** Runs the steps, and then {@code last} as one more. */
    static Result run(Scenario scenario, BiConsumer<Simulation, Dice> last) {
        initializeSharedState();
        Simulation run = new Simulation(scenario);
        Throwable failure;
        try (LoggedBugs bugs = new LoggedBugs(run)) {
            failure = run.scheduler.run(() -> run.execute(last, bugs));
        }
        Milestone.ofThreads(run.scheduler.threadNames()).forEach(run::reach);
        return new Result(
                failure, run.log, run.reached, run.ledger, run.hardware.trace(), run.calls, run.scheduler.nanos());
    }

    /** Otherwise a run would differ if it is the first in its JVM to need the library or another buffer. */
    static void initializeSharedState() {
        Dictionary.requireLibrary("The simulation", Path.of(""));
        for (TransferBuffers pool : List.of(TransferBuffers.SHARED, TransferBuffers.LONG)) {
            Stream.generate(pool::acquire)
                    .takeWhile(ByteBuffer::isDirect)
                    .toList()
                    .forEach(pool::release);
        }
    }

    private void execute(BiConsumer<Simulation, Dice> last, LoggedBugs bugs) {
        try {
            step(-1, scenario.seed(), host::open, bugs);
            for (Scenario.Step step : scenario.steps()) {
                if (scheduler.points() > MAX_POINTS || host.disk().used() > MAX_DISK_BYTES) {
                    break;
                }
                log.add("#" + step.index() + " " + step.operation());
                step(step.index(), step.seed(), dice -> step.operation().run(this, dice), bugs);
            }
            log.add("at the end");
            step(-2, ~scenario.seed(), dice -> last.accept(this, dice), bugs);
        } catch (RuntimeException | Error e) {
            scheduler.fail(bugs.first() == null || e instanceof Check.Violation ? e : bugs.first());
        } finally {
            host.abandon();
        }
    }

    private void step(int index, long seed, Consumer<Dice> action, LoggedBugs bugs) {
        Dice dice = new Dice(seed);
        scheduler.beginStep(dice.seed() + index);
        workload.beginStep(index);
        host.faults.beginStep();
        tolerating(() -> action.accept(dice));
        backups.collect();
        host.restartIfNeeded(dice);
        if (scheduler.failure() != null) {
            throw new AssertionError("in the background", scheduler.failure());
        }
        ledger.make(Check.LOG, () -> {
            if (bugs.first() != null) {
                throw new AssertionError("the store has logged " + bugs.first(), bugs.first());
            }
            if (!scenario.isDrill() && !includes(Operation.DELETE_ACTIVE)) {
                assertEquals(
                        List.of(),
                        warnings.stream()
                                .filter(warning -> warning.contains("another program has"))
                                .toList());
            }
        });
    }

    Stave store() {
        return lie.apply(host.store());
    }

    boolean includesDiskErrors() {
        return includes(Operation.IO_ERROR) || includes(Operation.FAILED_APPEND) || includes(Operation.OUTAGE);
    }

    /** Whether this run includes an operation. Other operations then use its feature or its fault too. */
    boolean includes(Operation operation) {
        return scenario.operations().contains(operation);
    }

    /** Commands on real files are slow, so a run makes only a few. */
    boolean mayUseRealFiles() {
        return Operator.suits(configuration) && ++realCopies <= MAX_REAL_COPIES;
    }

    /** Like {@link Dice#below}, but a drill's first choices go through all their combinations from run to run. */
    int inTurn(int bound, Dice dice) {
        if (combinations > MAX_COMBINATIONS) {
            return dice.below(bound);
        }
        int choice = Math.floorMod(Math.floorDiv(scenario.turn(), combinations), bound);
        combinations *= bound;
        return choice;
    }

    Runnable inTurn(Dice dice, Runnable... cases) {
        return cases[inTurn(cases.length, dice)];
    }

    boolean either(Dice dice) {
        return inTurn(2, dice) == 0;
    }

    void assertWarned(String text) {
        assertTrue(
                warnings.stream().anyMatch(warning -> warning.contains(text)),
                () -> "no warning has " + text + ": " + warnings);
    }

    long millis() {
        return scheduler.millis();
    }

    LocalTime timeOfDay() {
        return LocalTime.ofInstant(Instant.ofEpochMilli(millis()), ZoneId.systemDefault());
    }

    int anyKey(Dice dice) {
        return dice.below(keys.count());
    }

    /** Records a call. */
    void log(String call) {
        calls++;
        log.add("    " + call);
    }

    /** Records a detail, if the run is {@link #VERBOSE}. */
    void trace(Supplier<String> detail) {
        if (VERBOSE) {
            log.add("      " + TimeUnit.NANOSECONDS.toMicros(scheduler.nanos()) + " us, "
                    + Thread.currentThread().getName() + ": " + detail.get());
        }
    }

    void reach(Milestone milestone) {
        reached.add(milestone);
    }

    boolean hasReached(Milestone milestone) {
        return reached.contains(milestone);
    }

    void reachIf(boolean condition, Milestone milestone) {
        if (condition) {
            reach(milestone);
        }
    }

    /** Runs calls that an injected fault may fail. Returns whether they have succeeded. */
    boolean tolerating(Runnable action) {
        try {
            action.run();
            ledger.make(Check.NO_EXCEPTION, () -> {});
            return true;
        } catch (StaveException e) {
            log.add("    " + e);
            host.excuse(e);
            return false;
        }
    }

    /** Checks a read of the store while no write is running. */
    void check(Function<Stave, Observation> read) {
        long from = millis();
        Observation seen = read.apply(store());
        log(seen.toString());
        compare(Check.READ, seen, Window.of(history.current(), from, millis()));
    }

    void compare(Check check, Observation seen, Window expected) {
        ledger.make(check, () -> seen.check(expected));
    }

    /** Checks what a view with this version has shown. */
    void compare(Check check, Observation seen, long version, long fromMillis, long toMillis) {
        Value[] state = history.at(version);
        ledger.makeUnless(
                state == null ? "an unknown order of failed writes" : null,
                check,
                () -> seen.check(Window.of(state, fromMillis, toMillis)));
    }

    void idle(Duration duration) {
        log("wait " + duration.toMillis() + " ms");
        scheduler.sleep(duration.toNanos());
    }

    /** Waits for a future, and throws its exception as it is. */
    static <T> T join(CompletableFuture<T> future) {
        try {
            return Platform.join(future);
        } catch (CompletionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw (RuntimeException) e.getCause();
        }
    }
}
