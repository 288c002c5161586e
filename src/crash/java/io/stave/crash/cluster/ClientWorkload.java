package io.stave.crash.cluster;

import io.stave.crash.support.ServerConnection;
import java.io.IOException;
import java.util.SplittableRandom;

/** A self-checking workload that a client runs occasionally between its other reads and writes. */
interface ClientWorkload {

    /** A client's connections to the node that it speaks to. */
    record Connections(int node, ServerConnection web, ServerConnection redis) implements AutoCloseable {
        @Override
        public void close() throws IOException {
            web.close();
            redis.close();
        }
    }

    /**
     * Goes on with it, or does nothing this time.
     *
     * @return whether the node goes on taking requests
     * @throws AssertionError if the cluster has broken a promise
     */
    boolean run(Connections at, SplittableRandom random) throws IOException;
}
