package io.stave.crashtest;

import io.stave.crashtest.WorkloadJournal.Event;
import io.stave.crashtest.runner.Fault;
import io.stave.crashtest.runner.Outcome;
import io.stave.crashtest.runner.Report;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.RuleSet;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One run of a {@link CrashTest}. A baseline without faults finds the workload's writes and counts how often it reaches
 * each built-in rule, so that no JVM is started for a rule that cannot fire. The faults then run in parallel, and their
 * checks in order on the calling thread.
 */
record Campaign(Application application, CrashTest.Check check, Faults faults, long seed) {

    private static final int MAX_COUNTED_HITS = 1000;
    private static final int MAX_CHILDREN = 8;

    /** The call site of each write, and the number of hits of each rule that was counted. */
    private record Baseline(List<String> writes, Map<Rule, Integer> hits) {}

    /**
     * Built-in faults start only within {@code budget}; the kills after writes and the application's rules always run.
     */
    void run(String test, String selector, Duration budget) throws IOException, InterruptedException {
        long start = System.nanoTime();
        application.serialize(); // fails before any file is created
        Baseline baseline = baseline();
        RuleSet rules = faults.with(Faults.writeKills(baseline.writes(), selector, seed));
        List<Rule> selected = rules.select(selector);
        Report report = Report.ofApplication(test, selected, seed);
        Predicate<Rule> skipped = rule -> faults.builtIn().contains(rule)
                && budget.minusNanos(System.nanoTime() - start).isNegative();
        inject(faults.byPriority(selected, seed).stream().map(rules::fault).toList(), baseline.hits(), skipped, report);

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

    private String tracing() {
        return faults.tracing().stream().map(Rule::text).collect(Collectors.joining());
    }

    private Baseline baseline() throws IOException, InterruptedException {
        List<Rule> counted = faults.with(List.of()).targets().stream()
                .filter(rule ->
                        rule.phase() == Rule.Phase.WORKLOAD && faults.builtIn().contains(rule))
                .toList();
        String counting = counted.stream()
                .map(rule -> rule.textCounting(MAX_COUNTED_HITS))
                .collect(Collectors.joining());
        Scratch scratch = Scratch.create("crash-test");
        WorkloadRunner runner =
                new WorkloadRunner(this, new Fault("baseline", List.of(), List.of()), scratch, tracing() + counting, 0);
        runner.inject();
        Outcome outcome = runner.outcome();
        if (!outcome.passed()) {
            throw new AssertionError("FAILED without any fault\n"
                    + String.join("\n", outcome.problems()).indent(2));
        }
        List<String> writes = runner.events(Event.WROTE);
        List<String> output = Files.readAllLines(scratch.resolve("child.log"));
        scratch.delete();
        if (writes.isEmpty()) {
            throw new AssertionError("the workload wrote nothing, so the run proves nothing");
        }
        return new Baseline(
                writes,
                counted.stream()
                        .collect(Collectors.toMap(
                                rule -> rule, rule -> Collections.frequency(output, Rule.HIT + rule.name()))));
    }

    private void inject(List<Fault> selected, Map<Rule, Integer> hits, Predicate<Rule> skipped, Report report)
            throws IOException, InterruptedException {
        // One more than there are processors, because children wait for fsyncs.
        ExecutorService pool = Executors.newFixedThreadPool(
                Math.min(MAX_CHILDREN, Runtime.getRuntime().availableProcessors() + 1));
        try {
            List<Future<@Nullable WorkloadRunner>> children = new ArrayList<>();
            for (Fault fault : selected) {
                Rule target = fault.targets().get(0);
                Integer count = hits.get(target);
                if (count != null && count == 0) {
                    report.add(Outcome.notRun(fault, List.of()));
                } else {
                    children.add(
                            pool.submit(() -> skipped.test(target) ? null : inject(fault, count == null ? 0 : count)));
                }
            }
            for (Future<@Nullable WorkloadRunner> child : children) {
                WorkloadRunner runner = child.get();
                if (runner == null) {
                    continue;
                }
                Outcome outcome = runner.outcome();
                report.add(outcome);
                if (outcome.passed() || report.failures().size() > Report.MAX_APPLICATION_FAILURES) {
                    runner.deleteFiles();
                }
            }
        } catch (ExecutionException e) {
            throw new IOException("cannot run a child JVM", e.getCause());
        } finally {
            pool.shutdownNow(); // an interrupted runner kills its child
            pool.awaitTermination(1, TimeUnit.MINUTES);
        }
    }

    private WorkloadRunner inject(Fault fault, int hits) throws IOException, InterruptedException {
        WorkloadRunner runner = new WorkloadRunner(this, fault, Scratch.create("crash-test"), tracing(), hits);
        runner.inject();
        return runner;
    }
}
