package io.stave.server.cluster.control;

import java.util.concurrent.CompletableFuture;

/**
 * One change to the cluster that a {@link Planner} proposes and the {@link Controller} executes: a {@link NodeStep} or
 * a {@link ShardStep}. Every step is idempotent and safe to interrupt.
 */
sealed interface Step permits NodeStep, ShardStep {

    /** Starts the step, and may block. Completes when it is done, as far as this node can tell. */
    CompletableFuture<?> execute(ClusterOperations cluster);

    /** The message to log when the step starts; empty for none. */
    default String message() {
        return "";
    }
}
