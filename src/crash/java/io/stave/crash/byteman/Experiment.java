package io.stave.crash.byteman;

import io.stave.crashtest.runner.Fault;

/**
 * One test case of the suite: rules to load into a child JVM, what the child does, and what it must observe.
 *
 * @param operation an {@link OperationWorkload.Operation}, or {@link #WORKLOAD} for the concurrent workload
 * @param hit the hit on which the target fires during a single operation
 * @param exception the simple name of the exception that the store must throw, {@link #NOTHING} or {@link #ANY}
 * @param closes whether a concurrent workload that survives the rules is closed rather than killed
 */
record Experiment(Fault fault, String operation, int hit, String exception, boolean closes) {

    static final String WORKLOAD = "WORKLOAD";

    /** No operation may fail. */
    static final String NOTHING = "nothing";

    /** Operations may fail with any {@link io.stave.StaveException}. */
    static final String ANY = "any";

    String name() {
        return fault.name();
    }
}
