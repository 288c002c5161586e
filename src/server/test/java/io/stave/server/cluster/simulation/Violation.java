package io.stave.server.cluster.simulation;

/** Thrown when the cluster violates a guarantee. */
final class Violation extends AssertionError {

    private static final long serialVersionUID = 1;

    Violation(String what) {
        super(what);
    }
}
