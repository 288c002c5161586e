package io.stave.crash.byteman;

import io.stave.TestDepth;
import io.stave.crash.byteman.OperationWorkload.Operation;
import io.stave.crashtest.runner.Fault;
import io.stave.crashtest.runner.Report;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Rule.Kind;
import io.stave.crashtest.runner.Rule.Phase;
import io.stave.crashtest.runner.RuleSet;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Selects the rules of a run and derives their experiments. No list of rules exists outside the scripts. */
final class Plan {

    /** An ordinary build runs one in this many rules. */
    private static final int SAMPLE = 20;

    private static final Pattern EXPECT = Pattern.compile("(\\w+) from (.+)");
    private static final Pattern OPERATION = Pattern.compile("(\\w+)(?:@([1-9]\\d*))?");

    private final List<Rule> all;
    private final RuleSet ruleSet;
    private final @Nullable String selector;
    private final List<Experiment> experiments = new ArrayList<>();

    /** @param selector the value of {@code -Dbyteman}, or null for a sample */
    Plan(List<Rule> all, @Nullable String selector) {
        this.all = all;
        this.selector = selector;
        this.ruleSet = new RuleSet(all);
        List<Rule> targets = ruleSet.targets();
        List<Rule> chosen = selector == null ? TestDepth.some(targets, SAMPLE) : ruleSet.select(selector);
        for (Rule rule : targets) {
            // Derived for unselected rules too, so that every run rejects an invalid setting.
            List<Experiment> own = experiments(rule);
            if (chosen.contains(rule)) {
                experiments.addAll(own);
            }
        }
        List<Rule> delays = chosen.stream()
                .filter(rule -> rule.kind() == Kind.DELAY && rule.all("with").isEmpty())
                .toList();
        if (delays.size() > 1) {
            addCombined("then kill", delays, List.of(Phase.WORKLOAD), false);
            addCombined("then close", delays, List.of(Phase.WORKLOAD, Phase.CLOSE), true);
        }
    }

    private void addCombined(String ending, List<Rule> delays, List<Phase> phases, boolean closes) {
        List<Rule> rules =
                delays.stream().filter(rule -> phases.contains(rule.phase())).toList();
        int runs = rules.size() < 2 ? 0 : Integer.getInteger("stave.crash.delays", TestDepth.of(1, 2, 50));
        for (int run = 1; run <= runs; run++) {
            String name = rules.size() + " delays together, " + ending + (runs > 1 ? " #" + run : "");
            experiments.add(new Experiment(
                    new Fault(name, rules, List.of()), Experiment.WORKLOAD, 1, Experiment.NOTHING, closes));
        }
    }

    private List<Experiment> experiments(Rule rule) {
        List<Rule> target = List.of(rule);
        List<Rule> with = ruleSet.companions(rule);
        if (rule.all("expect").isEmpty()) {
            String exception = rule.kind() == Kind.FAILURE ? Experiment.ANY : Experiment.NOTHING;
            boolean closes = rule.kind() == Kind.FAILURE || rule.phase() == Phase.CLOSE;
            return List.of(new Experiment(ruleSet.fault(rule), Experiment.WORKLOAD, 1, exception, closes));
        }
        List<Experiment> expected = new ArrayList<>();
        for (String expectation : rule.all("expect")) {
            Matcher expect = EXPECT.matcher(expectation);
            if (!expect.matches()) {
                throw rule.invalid("expected 'expect: EXCEPTION from OPERATION...', got '" + expectation + "'");
            }
            for (String word : expect.group(2).split(" +")) {
                Matcher operation = OPERATION.matcher(word);
                if (!operation.matches() || !operations().contains(operation.group(1))) {
                    throw rule.invalid("unknown operation '" + word + "', expected one of " + operations());
                }
                if (!word.equals(Experiment.WORKLOAD) && !expect.group(1).endsWith("Exception")) {
                    throw rule.invalid(word + " must be expected to throw, got '" + expect.group(1) + "'");
                }
                int hit = operation.group(2) == null ? 1 : Integer.parseInt(operation.group(2));
                String name = rule.name() + " [" + word + ']';
                expected.add(
                        new Experiment(new Fault(name, target, with), operation.group(1), hit, expect.group(1), true));
            }
        }
        return expected;
    }

    private static List<String> operations() {
        return Stream.concat(Arrays.stream(Operation.values()).map(Enum::name), Stream.of(Experiment.WORKLOAD))
                .toList();
    }

    List<Experiment> experiments() {
        return experiments;
    }

    /** The rules that must fire. In a full run these are all rules, whether or not an experiment loads them. */
    List<Rule> rules() {
        return all.stream()
                .filter(rule -> RuleSet.selectsAll(selector)
                        || experiments.stream()
                                .anyMatch(each -> each.fault().rules().contains(rule)))
                .toList();
    }

    /** Says how much of the suite this run covers. */
    String scope() {
        if (rules().size() == all.size()) {
            return "all " + all.size() + " rules";
        }
        String share = rules().size() + " of " + all.size() + " rules";
        return selector == null
                ? "a SAMPLE of " + share + " (run all with: mvn verify -Dbyteman)"
                : share + ", selected by '" + selector + "'";
    }

    Report report(long seed) {
        return Report.ofSuite("Byteman suite: " + scope(), rules(), seed);
    }
}
