package io.stave.crash.byteman;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Collects the outcomes of a run and renders them as a table with a row per rule. */
final class Report {

    private static final List<String> COLUMNS = List.of("RULE", "WHERE", "FAULT", "FIRED", "ACKED", "LOST", "RESULT");

    private final Plan plan;
    private final long seed;
    private final List<Outcome> outcomes = new ArrayList<>();

    Report(Plan plan, long seed) {
        this.plan = plan;
        this.seed = seed;
    }

    void add(Outcome outcome) {
        outcomes.add(outcome);
    }

    /** The rules of the plan that no experiment has loaded. */
    List<Rule> notRun() {
        return plan.rules().stream().filter(rule -> outcomesOf(rule).isEmpty()).toList();
    }

    private List<Outcome> outcomesOf(Rule rule) {
        return outcomes.stream()
                .filter(outcome -> outcome.experiment().rules().contains(rule))
                .toList();
    }

    /** What went wrong in an experiment, and the command that repeats it. */
    String describeFailure(Outcome outcome) {
        List<Rule> targets = outcome.experiment().targets();
        String selector = targets.stream().map(Rule::name).collect(Collectors.joining(","));
        return "FAILED " + outcome.experiment().name() + "\n  "
                + String.join("\n", outcome.problems()).replace("\n", "\n  ")
                + "\n  repeat with: mvn verify -Dbyteman='" + selector + "' -Dstave.crash.seed=" + seed;
    }

    String render(Duration elapsed) {
        List<List<String>> rows = new ArrayList<>(List.of(COLUMNS));
        plan.rules().forEach(rule -> rows.add(row(rule)));
        StringBuilder text = new StringBuilder("Byteman suite: " + plan.scope() + "\n\n" + table(rows) + '\n');
        List<Outcome> failed =
                outcomes.stream().filter(outcome -> !outcome.passed()).toList();
        failed.forEach(outcome -> text.append(describeFailure(outcome)).append("\n\n"));
        text.append(String.format(
                Locale.ROOT,
                "%s: %d of %d rules fired, %d of %d tests passed, %s writes acknowledged, %s lost (%d s, seed %d)\n",
                failed.isEmpty() && notRun().isEmpty() ? "PASSED" : "FAILED",
                plan.rules().stream().filter(this::fired).count(),
                plan.rules().size(),
                outcomes.size() - failed.size(),
                outcomes.size(),
                acknowledged(outcomes),
                lost(outcomes),
                elapsed.toSeconds(),
                seed));
        return text.toString();
    }

    private List<String> row(Rule rule) {
        List<Outcome> own = outcomesOf(rule);
        List<Rule> companions = plan.companions(rule);
        String fault = companions.isEmpty()
                ? rule.fault()
                : companions.stream().map(Rule::fault).collect(Collectors.joining(" + "));
        String result = own.isEmpty() ? "NOT RUN" : own.stream().allMatch(Outcome::passed) ? "ok" : "FAILED";
        return List.of(
                rule.name(), rule.location(), fault, fired(rule) ? "yes" : "NO", acknowledged(own), lost(own), result);
    }

    private boolean fired(Rule rule) {
        return outcomes.stream().anyMatch(outcome -> outcome.fired().contains(rule));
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
