package io.stave.crashtest;

import io.stave.Stave;
import io.stave.crashtest.CallSite.Call;
import io.stave.crashtest.Faults.Baseline;
import io.stave.crashtest.WorkloadJournal.Event;
import io.stave.crashtest.runner.Fault;
import io.stave.crashtest.runner.Outcome;
import io.stave.crashtest.runner.Report;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.RuleSet;
import io.stave.crashtest.runner.Runner;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One run of a {@link CrashTest}. A baseline without faults finds the workload's call sites and the rules that it
 * reaches, and is recorded for the {@link Replay}. The trials then run in parallel, as the {@link Schedule} orders
 * them, and their checks in the same order on the calling thread.
 */
record Campaign(Application application, CrashTest.Check check, Faults faults, long seed) {

    private static final int MAX_CHILDREN = 8;

    /** Runs all selected faults, or by default a sample of them that ends with the budget or the first failure. */
    void run(String test, Selection selection, Duration budget) throws IOException, InterruptedException {
        long start = System.nanoTime();
        application.serialize(); // fails before any file is created
        WorkloadRunner recorded = inject(selection.replays() ? Trial.RECORDED_BASELINE : Trial.BASELINE);
        Baseline baseline = baseline(recorded);
        List<Trial> trials;
        RuleSet rules;
        List<Rule> selected;
        Replay.Result replayed = null;
        try {
            trials = new ArrayList<>(faults.trials(
                    baseline, Objects.requireNonNullElse(selection.rules(), ""), selection.replaysAll(), seed));
            rules = faults.rules(trials);
            selected = selection.select(rules);
            if (selection.selectsAllRules()) {
                ClassArchive.create(recorded.directory()); // pays off only if many faults follow
            }
            if (selection.replays()) {
                // Before the trials, whose children may write to the same files outside the store.
                replayed = new Replay(this, recorded.directory(), selection, budget).run();
            }
        } finally {
            recorded.deleteFiles();
        }

        List<Fault> rows = new ArrayList<>(selected.stream().map(rules::fault).toList());
        if (replayed != null) {
            rows.add(0, replayed.outcome().fault());
        }
        Report report = Report.ofApplication(test, rows, isRunByMaven(), seed);
        if (replayed != null) {
            report.add(replayed.outcome());
            report.note(replayed.coverage());
        }
        selected.stream()
                .filter(rule -> !baseline.mayReach(rule))
                .forEach(rule -> report.add(Outcome.notRun(rules.fault(rule), List.of())));
        trials.removeIf(trial -> !selected.contains(trial.target()) || !baseline.mayReach(trial.target()));

        Schedule schedule = new Schedule(trials);
        inject(schedule, report, () -> {
            if (selection.isExplicit()) {
                return schedule.next(true);
            }
            boolean withinBudget = Duration.ofNanos(System.nanoTime() - start).compareTo(budget) < 0;
            return report.failures().isEmpty() ? schedule.next(withinBudget) : null;
        });
        conclude(report, start);
    }

    private static void conclude(Report report, long start) {
        System.out.println(report.render(Duration.ofNanos(System.nanoTime() - start)));
        List<Outcome> failures = report.failures();
        if (!failures.isEmpty()) {
            throw new AssertionError(report.describeFailure(failures.get(0)));
        }
        if (!report.passed()) {
            throw new AssertionError(
                    "no fault fired, so the run proves nothing: the workload reaches none of the selected rules");
        }
    }

    private static boolean isRunByMaven() {
        return System.getProperty("surefire.test.class.path") != null;
    }

    /** Runs the check, and describes its failure. */
    Optional<String> check(Stave store, List<String> done) throws InterruptedException {
        CheckDeadline deadline = new CheckDeadline(application.timeout().multipliedBy(Watchdog.MAX_TIMEOUTS));
        Throwable failure = null;
        String timedOut;
        try {
            check.run(store, done);
        } catch (Exception | AssertionError e) {
            failure = e;
        } finally {
            timedOut = deadline.end();
        }
        if (timedOut != null) {
            return Optional.of(timedOut);
        }
        if (failure instanceof InterruptedException interrupted) {
            throw interrupted;
        }
        return Optional.ofNullable(failure).map(e -> "the check failed: " + Runner.stackTrace(e));
    }

    /** Checks and evaluates the run without faults. */
    private Baseline baseline(WorkloadRunner runner) throws IOException, InterruptedException {
        Outcome outcome = runner.outcome();
        if (!outcome.passed()) {
            throw new AssertionError("FAILED without any fault\n"
                    + String.join("\n", outcome.problems()).indent(2));
        }
        List<String> writes = runner.events(Event.WROTE);
        List<CallSite> calls = new ArrayList<>();
        writes.forEach(frames -> calls.add(new CallSite(Call.WRITE, frames)));
        runner.events(Event.CHECKPOINTING).forEach(frames -> calls.add(new CallSite(Call.CHECKPOINT, frames)));
        runner.events(Event.REPORTED).forEach(frames -> calls.add(new CallSite(Call.DONE, frames)));
        List<String> output = Files.readAllLines(runner.directory().resolve("child.log"));
        if (writes.isEmpty()) {
            runner.deleteFiles();
            throw new AssertionError("the workload wrote nothing, so the run proves nothing");
        }
        return new Baseline(
                calls,
                faults.counted().stream()
                        .collect(Collectors.toMap(
                                rule -> rule, rule -> Collections.frequency(output, Rule.HIT + rule.name()))));
    }

    private void inject(Schedule schedule, Report report, Supplier<@Nullable Trial> next)
            throws IOException, InterruptedException {
        // One more than there are processors, because children wait for fsyncs.
        int children = Math.min(MAX_CHILDREN, Runtime.getRuntime().availableProcessors() + 1);
        ExecutorService pool = Executors.newFixedThreadPool(children);
        try {
            Deque<Future<WorkloadRunner>> running = new ArrayDeque<>();
            while (true) {
                Trial trial = running.size() < children ? next.get() : null;
                if (trial != null) {
                    running.add(pool.submit(() -> inject(trial)));
                } else if (running.isEmpty()) {
                    return;
                } else {
                    finish(running.remove().get(), schedule, report);
                }
            }
        } catch (ExecutionException e) {
            throw new IOException("cannot run a child JVM", e.getCause());
        } finally {
            pool.shutdownNow(); // an interrupted runner kills its child
            pool.awaitTermination(1, TimeUnit.MINUTES);
        }
    }

    /** Runs a child to its end. */
    WorkloadRunner inject(Trial trial) throws IOException, InterruptedException {
        List<String> archive = ClassArchive.options();
        WorkloadRunner runner = inject(trial, archive);
        if (archive.isEmpty() || !runner.exitedEarly()) {
            return runner;
        }
        // Archives and agents have crashed JVMs, which must not be blamed on the application.
        runner.deleteFiles();
        return inject(trial, List.of());
    }

    private WorkloadRunner inject(Trial trial, List<String> archive) throws IOException, InterruptedException {
        Scratch scratch = Scratch.create("crash-test");
        boolean listsClasses = archive.isEmpty() && trial.isBaseline();
        WorkloadRunner runner = new WorkloadRunner(
                this, trial, scratch, listsClasses ? List.of(ClassArchive.listOption(scratch.path())) : archive);
        runner.inject();
        return runner;
    }

    private static void finish(WorkloadRunner runner, Schedule schedule, Report report)
            throws IOException, InterruptedException {
        Outcome outcome = runner.outcome();
        report.add(outcome);
        CallSite site = runner.trial().site();
        if (site != null && site.isFromAnyCaller() && outcome.injected()) {
            report.note("'" + outcome.fault().name() + "' MISSED its call site, and struck " + site.line()
                    + " from another caller");
        }
        schedule.finished(runner.trial(), outcome.injected() || !outcome.passed());
        if (outcome.passed() || report.failures().size() > Report.MAX_APPLICATION_FAILURES) {
            runner.deleteFiles();
        }
    }
}
