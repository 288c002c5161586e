package io.stave.server.cluster.control;

import java.util.concurrent.CompletableFuture;

/**
 * A change of the cluster: {@link NodeStep} and {@link ShardStep} have all there are. Each leaves the cluster whole if
 * it is broken off, and does nothing if it was done.
 */
sealed interface Step permits NodeStep, ShardStep {

    /** Begins it, on a thread that may wait; completes when it is done, as far as this node can tell. */
    CompletableFuture<?> take(Cluster cluster);

    /** What people are told when it begins; empty if that is nothing to them. */
    default String message() {
        return "";
    }
}
