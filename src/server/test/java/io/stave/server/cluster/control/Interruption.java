package io.stave.server.cluster.control;

/**
 * One case of {@link InterruptionTest}: a fault on one node at one point of a procedure.
 *
 * @param moment the index of the point in the fault-free run, from 0
 * @param node the number of the node that fails
 */
record Interruption(SimulatedProcedure procedure, int shards, int moment, int node, Fault fault, boolean comesBack) {

    /** The fault injected into the node. */
    enum Fault {
        KILL,
        PAUSE,
        CUT_OFF
    }

    @Override
    public String toString() {
        return procedure + "/" + shards + "/" + moment + "/" + node + "/" + fault + (comesBack ? "/back" : "/never");
    }
}
