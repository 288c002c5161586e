package io.stave.server.cluster.control;

import org.jspecify.annotations.Nullable;

/**
 * One part of the {@link Controller}'s reconciliation logic, such as membership or shard placement. It chooses the next
 * {@link Step} as a pure function of the {@link ClusterState}, with no clock, I/O or state of its own. A new leader
 * therefore continues what its predecessor began, and a step that had no effect is proposed again.
 */
interface Planner {

    /** The next step; null if there is nothing to do. */
    @Nullable
    Step next(ClusterState state);
}
