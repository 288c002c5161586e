package io.stave.server.cluster.control;

import org.jspecify.annotations.Nullable;

/**
 * Decides what is to be done next about one thing, by nothing but the state it is given: no clock, no other node, and
 * nothing that it remembers. It goes on with what another node has begun, and repeats what had no effect.
 */
interface Planner {

    /** The next step; null if there is nothing to do for now. */
    @Nullable
    Step next(ClusterState state);
}
