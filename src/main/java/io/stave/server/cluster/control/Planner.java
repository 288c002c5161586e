package io.stave.server.cluster.control;

import org.jspecify.annotations.Nullable;

/**
 * Decides the next step for one concern, as a pure function of the cluster state: no clock, no I/O and no memory. It
 * therefore continues what an earlier leader began, and repeats steps that had no effect.
 */
interface Planner {

    /** The next step; null if there is nothing to do. */
    @Nullable
    Step next(ClusterState state);
}
