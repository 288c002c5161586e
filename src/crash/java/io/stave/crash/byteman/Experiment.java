package io.stave.crash.byteman;

import java.util.List;
import java.util.stream.Stream;

/**
 * One test case of the suite: rules to load into a child JVM, what the child does, and what it must observe.
 *
 * @param targets the rules under test, which the suite arms
 * @param companions rules that the targets name in {@code with} settings, which are loaded as written
 * @param operation an {@link OperationWorkload.Operation}, or {@link #WORKLOAD} for the concurrent workload
 * @param hit the hit on which the target fires during a single operation
 * @param exception the simple name of the exception that the store must throw, {@link #NOTHING} or {@link #ANY}
 * @param closes whether a concurrent workload that survives the rules is closed rather than killed
 */
record Experiment(
        String name,
        List<Rule> targets,
        List<Rule> companions,
        String operation,
        int hit,
        String exception,
        boolean closes) {

    static final String WORKLOAD = "WORKLOAD";

    /** No operation may fail. */
    static final String NOTHING = "nothing";

    /** Operations may fail with any {@link io.stave.StaveException}. */
    static final String ANY = "any";

    /** Every rule that is loaded, and therefore has to fire. */
    List<Rule> rules() {
        return Stream.concat(targets.stream(), companions.stream()).toList();
    }
}
