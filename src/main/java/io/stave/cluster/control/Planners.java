package io.stave.cluster.control;

import io.stave.cluster.node.Epochs;
import io.stave.cluster.route.ShardMap;
import io.stave.cluster.route.ShardView;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * All that are asked for the next step, one after the other, and since when something has been so: the node that leads
 * counts that anew.
 */
final class Planners {

    private final Agenda votes = new Agenda("deciding who votes", new VotePlanner());

    /** In the order in which they are asked. */
    private final List<Agenda> all = List.of(
            new Agenda("going on without lost nodes", new LossPlanner()),
            votes,
            new Agenda("agreeing on new forms", new FormAgreement()),
            new Agenda("placing the shards", new ShardPlanner()));

    private Map<Symptom, Integer> lasting = Map.of();

    /** Who was in which group at the last look. */
    private ShardView earlier = new ShardView(List.of(), List.of(), Map.of());

    private boolean haveVoters;

    /** To be called once a second while this node leads. */
    void look(ShardMap map, ShardView groups, Epochs epochs) {
        lasting = Symptom.count(map, groups, epochs, lasting, earlier);
        earlier = groups;
    }

    /** Forgets what was seen, for another node leads. */
    void forget() {
        lasting = Map.of();
    }

    /** For how many looks something has been so. */
    Map<Symptom, Integer> lasting() {
        return lasting;
    }

    /** The first step that one of them wants; null if there is nothing to do for now. */
    @Nullable
    Step next(ClusterState state) {
        return next(state, all);
    }

    /** The next step about who is in the cluster and who votes, which can be decided by what this node sees at once. */
    @Nullable
    Step nextOfVotes(ClusterState state) {
        return next(state, List.of(votes));
    }

    private @Nullable Step next(ClusterState state, List<Agenda> asked) {
        haveVoters = false;
        for (Agenda one : asked) {
            Step step = one.next(state);
            if (step != null) {
                return step;
            }
            haveVoters |= one == votes && one.isDone();
        }
        return null;
    }

    /** Why planners have failed when they were asked last; empty if none has. */
    String complaints() {
        return all.stream().map(Agenda::complaint).collect(Collectors.joining());
    }

    /** Whether nothing was left to be done about who votes, when they were asked last. */
    boolean haveVoters() {
        return haveVoters;
    }
}
