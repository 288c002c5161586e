package io.stave.crash.byteman;

import java.util.List;
import java.util.OptionalLong;
import java.util.Set;

/**
 * The result of an experiment.
 *
 * @param fired the rules that fired
 * @param acknowledged the number of writes that the store acknowledged
 * @param lost the number of keys whose last acknowledged write is missing; empty if the store could not be checked
 * @param problems empty if the experiment passed
 */
record Outcome(Experiment experiment, Set<Rule> fired, long acknowledged, OptionalLong lost, List<String> problems) {

    /** The outcome of an experiment that could not be run. */
    static Outcome notRun(Experiment experiment, List<String> problems) {
        return new Outcome(experiment, Set.of(), 0, OptionalLong.empty(), problems);
    }

    boolean passed() {
        return problems.isEmpty();
    }
}
