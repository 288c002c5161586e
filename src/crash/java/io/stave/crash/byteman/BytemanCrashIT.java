package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import io.stave.crashtest.runner.Outcome;
import io.stave.crashtest.runner.Report;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * The Byteman suite: whichever kill, I/O failure or delay a rule injects, no acknowledged write is lost.
 *
 * <p>{@code -Dbyteman} and {@code -Dlong} run every rule of the library, and {@code -Dbyteman=TEXT} those whose name
 * contains the text. Otherwise it runs a sample. See {@code src/crash/README.md}.
 */
@Tag("byteman")
@Tag("proof")
class BytemanCrashIT {

    private static final Path REPORT = Path.of("target", "byteman-report.txt");

    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final long start = System.nanoTime();

    /** An experiment keeps about one processor busy, and spends some of its time waiting. */
    private final ExecutorService children = Executors.newFixedThreadPool(2);

    @TestFactory
    List<DynamicTest> noInjectedFaultLosesAnAcknowledgedWrite() throws Exception {
        Files.deleteIfExists(REPORT);
        Plan plan = new Plan(Rules.library(), System.getProperty("byteman", Boolean.getBoolean("long") ? "" : null));
        System.out.println("Byteman suite: running " + plan.scope());
        Map<Rule, String> typeErrors = Rules.typeErrors(plan.rules());
        Report report = plan.report(seed);
        List<DynamicTest> tests = new ArrayList<>();
        for (Experiment each : plan.experiments()) {
            Future<Outcome> outcome = children.submit(() -> run(each, typeErrors));
            tests.add(DynamicTest.dynamicTest(each.name(), () -> check(plan, each, outcome.get(), report)));
        }
        tests.add(DynamicTest.dynamicTest("ran " + plan.scope(), () -> finish(report)));
        return tests;
    }

    @AfterEach
    void stopChildren() throws InterruptedException {
        children.shutdownNow();
        assertTrue(children.awaitTermination(5, TimeUnit.MINUTES));
    }

    private static void check(Plan plan, Experiment experiment, Outcome outcome, Report report) {
        report.add(outcome);
        System.out.printf(
                "[%d/%d] %s: %s%n",
                plan.experiments().indexOf(experiment) + 1,
                plan.experiments().size(),
                experiment.name(),
                outcome.passed() ? "ok" : "FAILED");
        if (!outcome.passed()) {
            fail(report.describeFailure(outcome));
        }
    }

    /** Keeps the files of a failed experiment as evidence. */
    private Outcome run(Experiment experiment, Map<Rule, String> typeErrors) throws Exception {
        List<String> errors = experiment.fault().rules().stream()
                .filter(typeErrors::containsKey)
                .map(typeErrors::get)
                .toList();
        if (!errors.isEmpty()) {
            return Outcome.notRun(experiment.fault(), errors);
        }
        Scratch scratch = Scratch.create("byteman");
        Outcome outcome = SuiteRunner.run(experiment, scratch, seed);
        if (outcome.passed()) {
            scratch.delete();
        }
        return outcome;
    }

    private void finish(Report report) throws IOException {
        String text = report.render(Duration.ofNanos(System.nanoTime() - start));
        Files.writeString(REPORT, text);
        System.out.println('\n' + text + "The report is in " + REPORT);
        assertEquals(List.of(), report.notRun().stream().map(Rule::name).toList(), "rules that no test ran");
    }
}
