package io.stave.server.cluster.simulation;

/** A cluster has broken a promise. */
final class Violation extends AssertionError {

    private static final long serialVersionUID = 1;

    Violation(String what) {
        super(what);
    }
}
