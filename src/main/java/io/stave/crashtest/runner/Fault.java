package io.stave.crashtest.runner;

import java.util.List;
import java.util.stream.Stream;

/**
 * The rules that one child JVM runs under.
 *
 * @param targets the rules under test, which the runner arms
 * @param companions rules that the targets name in {@code with} settings, which are loaded as written
 */
public record Fault(String name, List<Rule> targets, List<Rule> companions) {

    /** Every rule that is loaded. The fault is injected once all have fired. */
    public List<Rule> rules() {
        return Stream.concat(targets.stream(), companions.stream()).toList();
    }

    /** The earliest phase in which a target fires. */
    public Rule.Phase phase() {
        return targets.stream().map(Rule::phase).min(Rule.Phase::compareTo).orElse(Rule.Phase.WORKLOAD);
    }

    public boolean is(Rule.Kind kind) {
        return targets.stream().anyMatch(rule -> rule.kind() == kind);
    }
}
