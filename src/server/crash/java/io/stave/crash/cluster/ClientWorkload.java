package io.stave.crash.cluster;

import io.stave.crash.support.ServerConnection;
import java.io.IOException;
import java.util.SplittableRandom;

/** A self-checking workload that a client runs occasionally between its other reads and writes. */
interface ClientWorkload {

    /** A client's connections to its current node. */
    record Connections(int node, ServerConnection web, ServerConnection redis) implements AutoCloseable {
        @Override
        public void close() throws IOException {
            web.close();
            redis.close();
        }
    }

    /**
     * Runs the workload's next operation, or skips this call.
     *
     * @return whether the node still accepts requests
     * @throws AssertionError if the cluster violated a guarantee
     */
    boolean run(Connections at, SplittableRandom random) throws IOException;
}
