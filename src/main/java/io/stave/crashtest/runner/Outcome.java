package io.stave.crashtest.runner;

import java.util.List;
import java.util.OptionalLong;
import java.util.Set;

/**
 * The result of a fault.
 *
 * @param fired the rules that fired
 * @param acknowledged the number of writes that the store acknowledged
 * @param lost the number of keys whose last acknowledged write is missing; empty if the store could not be checked
 * @param problems empty if the test passed
 */
public record Outcome(Fault fault, Set<Rule> fired, long acknowledged, OptionalLong lost, List<String> problems) {

    /** The outcome of a fault that could not be injected. */
    public static Outcome notRun(Fault fault, List<String> problems) {
        return new Outcome(fault, Set.of(), 0, OptionalLong.empty(), problems);
    }

    public boolean passed() {
        return problems.isEmpty();
    }

    /** Whether every rule of the fault fired. */
    public boolean injected() {
        return fired.containsAll(fault.rules());
    }
}
