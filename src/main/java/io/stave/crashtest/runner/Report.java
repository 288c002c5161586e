package io.stave.crashtest.runner;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Collects the outcomes of a run and renders them as a table with a row per rule. */
public final class Report {

    private static final List<String> COLUMNS = List.of("RULE", "WHERE", "FAULT", "FIRED", "ACKED", "LOST", "RESULT");

    /** One bug in an application fails under most faults, so only this many failures are described. */
    public static final int MAX_APPLICATION_FAILURES = 3;

    private final String title;
    private final List<Rule> rules;
    private final List<Rule> companions;
    private final @Nullable String mavenCommand;
    private final boolean suite;
    private final long seed;
    private final List<Outcome> outcomes = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();

    private Report(
            String title,
            List<Rule> rules,
            List<Rule> companions,
            @Nullable String mavenCommand,
            long seed,
            boolean suite) {
        this.title = title;
        this.rules = rules;
        this.companions = companions;
        this.mavenCommand = mavenCommand;
        this.seed = seed;
        this.suite = suite;
    }

    /** For Stave's own suite, in which every rule must fire and lost writes are counted. */
    public static Report ofSuite(String title, List<Rule> rules, long seed) {
        return new Report(title, rules, rules, "mvn verify", seed, true);
    }

    /**
     * For an application's test, which need not reach every rule, and whose own check decides what is lost.
     *
     * @param maven whether Maven runs the test
     */
    public static Report ofApplication(String test, List<Fault> faults, boolean maven, long seed) {
        return new Report(
                "Crash test: " + test,
                faults.stream().flatMap(fault -> fault.targets().stream()).toList(),
                faults.stream()
                        .flatMap(fault -> fault.companions().stream())
                        .distinct()
                        .toList(),
                maven ? "mvn test -Dtest='" + test + "'" : null,
                seed,
                false);
    }

    public List<Outcome> failures() {
        return outcomes.stream().filter(outcome -> !outcome.passed()).toList();
    }

    public boolean passed() {
        return failures().isEmpty()
                && (!suite || notRun().isEmpty())
                && outcomes.stream().anyMatch(Outcome::injected);
    }

    public void add(Outcome outcome) {
        outcomes.add(outcome);
    }

    /** Adds a remark on the run's coverage to the first line. */
    public void note(String remark) {
        notes.add(remark);
    }

    /** The rules that no test has loaded. */
    public List<Rule> notRun() {
        return rules.stream().filter(rule -> outcomesOf(rule).isEmpty()).toList();
    }

    private List<Outcome> outcomesOf(Rule rule) {
        return outcomes.stream()
                .filter(outcome -> outcome.fault().rules().contains(rule))
                .toList();
    }

    /** What went wrong in a test, and the command that repeats it. */
    public String describeFailure(Outcome outcome) {
        List<Rule> targets = outcome.fault().targets();
        String selector = targets.stream().map(Rule::name).collect(Collectors.joining(","));
        return "FAILED " + outcome.fault().name() + "\n  "
                + String.join("\n", outcome.problems()).replace("\n", "\n  ")
                + "\n  repeat with: " + repeat(selector);
    }

    /** Build tools differ in how they select a test and pass it properties, but a change of the test always works. */
    private String repeat(String selector) {
        String properties = "-Dbyteman='" + selector + "' -Dstave.crash.seed=" + seed;
        return mavenCommand == null
                ? ".only(\"" + selector + "\").seed(" + seed + "L), or " + properties + " for the test's JVM"
                : mavenCommand + ' ' + properties;
    }

    /** Says what an application's run has covered and left out. */
    private String scope() {
        List<String> remarks = new ArrayList<>(notes);
        int left = notRun().size();
        if (!suite && left > 0) {
            String why = failures().isEmpty() ? "every kind of fault was tried; the time budget" : "the first failure";
            remarks.add(why + " left " + left + " of " + rules.size() + " faults not run; only(\"\") runs all");
        }
        return remarks.isEmpty() ? "" : " (" + String.join("; ", remarks) + ")";
    }

    public String render(Duration elapsed) {
        List<List<String>> rows = new ArrayList<>(List.of(COLUMNS));
        List<Outcome> failed = failures();
        // An application's run ends at its first failure, which the rows of the remaining faults would bury.
        rules.stream()
                .filter(rule -> suite || failed.isEmpty() || !outcomesOf(rule).isEmpty())
                .forEach(rule -> rows.add(row(rule)));
        StringBuilder text = new StringBuilder(title + scope() + "\n\n" + table(rows) + '\n');
        long passed = outcomes.stream()
                .filter(outcome -> outcome.passed() && outcome.injected())
                .count();
        failed.stream()
                .limit(suite ? failed.size() : MAX_APPLICATION_FAILURES)
                .forEach(outcome -> text.append(describeFailure(outcome)).append("\n\n"));
        text.append(String.format(
                Locale.ROOT,
                "%s: %d of %d rules fired, %d of %d tests passed, %s writes acknowledged%s (%d s, seed %d)\n",
                passed() ? "PASSED" : "FAILED",
                rules.stream().filter(this::fired).count(),
                rules.size(),
                passed,
                passed + failed.size(),
                acknowledged(outcomes),
                suite ? ", " + lost(outcomes) + " lost" : "",
                elapsed.toSeconds(),
                seed));
        return text.toString();
    }

    private List<String> row(Rule rule) {
        List<Outcome> own = outcomesOf(rule);
        String fault = rule.all("with").stream()
                .flatMap(name -> companions.stream().filter(each -> each.name().equals(name)))
                .map(Rule::fault)
                .reduce((first, second) -> first + " + " + second)
                .orElseGet(rule::fault);
        return List.of(
                rule.name(),
                rule.location(),
                fault,
                fired(rule) ? "yes" : "NO",
                acknowledged(own),
                suite ? lost(own) : "-",
                result(own));
    }

    private static String result(List<Outcome> own) {
        if (own.isEmpty()) {
            return "NOT RUN";
        }
        if (!own.stream().allMatch(Outcome::passed)) {
            return "FAILED";
        }
        return own.stream().anyMatch(Outcome::injected) ? "ok" : "not reached";
    }

    private boolean fired(Rule rule) {
        return outcomes.stream().anyMatch(outcome -> outcome.fired().contains(rule) && (suite || outcome.injected()));
    }

    private static String acknowledged(List<Outcome> some) {
        return String.format(
                Locale.ROOT,
                "%,d",
                some.stream().mapToLong(Outcome::acknowledged).sum());
    }

    /** A question mark means that a store could not be checked, so zero would be a false claim. */
    private static String lost(List<Outcome> some) {
        long lost = some.stream().mapToLong(outcome -> outcome.lost().orElse(0)).sum();
        boolean unknown = some.isEmpty()
                || some.stream().anyMatch(outcome -> outcome.lost().isEmpty());
        return lost == 0 && unknown ? "?" : String.format(Locale.ROOT, "%,d", lost);
    }

    private static String table(List<List<String>> rows) {
        StringBuilder format = new StringBuilder();
        for (String title : COLUMNS) {
            int column = COLUMNS.indexOf(title);
            int width = rows.stream()
                    .mapToInt(row -> row.get(column).length())
                    .max()
                    .orElseThrow();
            boolean numeric = title.equals("ACKED") || title.equals("LOST");
            format.append(numeric ? "%" : "%-").append(width).append("s  ");
        }
        return rows.stream()
                .map(row -> format.toString().formatted(row.toArray()).stripTrailing() + '\n')
                .collect(Collectors.joining());
    }
}
