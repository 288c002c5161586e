package io.stave.server.cluster.control;

import io.stave.server.cluster.members.CatchUpTracker;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardView;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the controller's {@link Planner}s in priority order. It also counts how long each {@link ShardCondition} has
 * persisted, since planners keep no state. A new leader starts counting from zero.
 */
final class Planners {

    /** A node that fails this often to create a replica is avoided. */
    private static final int MAX_HOST_ATTEMPTS = 10;

    private final PlannerRunner votes = new PlannerRunner("choosing the voters", new MembershipPlanner());

    /** In priority order. */
    private final List<PlannerRunner> all = List.of(
            new PlannerRunner("completing a recovery", new RecoveryPlanner()),
            votes,
            new PlannerRunner("raising the feature version", new FeatureVersionPlanner()),
            new PlannerRunner("placing the shards", new ShardPlanner()));

    private Map<ShardCondition, Integer> conditionTicks = Map.of();

    /** The view at the previous tick. */
    private ShardView earlier = new ShardView(List.of(), List.of(), Map.of());

    private final CatchUpTracker catchUp = new CatchUpTracker();

    private boolean votersSettled;

    /** The last request to create a replica, and how often in a row it was made. */
    private @Nullable Step lastHost;

    private int hostAttempts;

    /** Called once per second on the leader. */
    void tick(ShardMap map, ShardView groups, Epochs epochs) {
        catchUp.observe(groups);
        conditionTicks = ShardCondition.count(map, groups, epochs, conditionTicks, earlier, catchUp);
        earlier = groups;
    }

    /** Resets the counts, because this node is not the leader. */
    void reset() {
        conditionTicks = Map.of();
    }

    /** For how many ticks each condition has held. */
    Map<ShardCondition, Integer> conditionTicks() {
        return conditionTicks;
    }

    /** The first step that any planner returns; null if there is nothing to do. */
    @Nullable
    Step next(ClusterState state) {
        Step step = next(state, all);
        if (step instanceof ShardStep.CreateReplica host) {
            hostAttempts = host.equals(lastHost) ? hostAttempts + 1 : 1;
            lastHost = host;
            if (hostAttempts >= MAX_HOST_ATTEMPTS) {
                conditionTicks = new LinkedHashMap<>(conditionTicks);
                conditionTicks.put(ShardCondition.avoided(host.node()), 1);
            }
        } else if (step instanceof ShardStep.AddLearner) {
            lastHost = null;
        }
        return step;
    }

    /** The next change to the home group's membership, which needs no fresh reports. */
    @Nullable
    Step nextMembershipStep(ClusterState state) {
        return next(state, List.of(votes));
    }

    private @Nullable Step next(ClusterState state, List<PlannerRunner> asked) {
        votersSettled = false;
        for (PlannerRunner one : asked) {
            Step step = one.next(state);
            if (step != null) {
                return step;
            }
            votersSettled |= one == votes && one.isDone();
        }
        return null;
    }

    /** The errors of the planners' last runs; empty if none failed. */
    String errors() {
        return all.stream().map(PlannerRunner::lastError).collect(Collectors.joining());
    }

    /** Whether the last run left no voter changes to make. */
    boolean votersSettled() {
        return votersSettled;
    }
}
