package io.stave.server.cluster.control;

import io.stave.server.cluster.members.CatchUp;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardView;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * All that are asked for the next step, one after the other, and since when something has been so: the node that leads
 * counts that anew.
 */
final class Planners {

    /** A node that fails this often to create a replica is avoided. */
    private static final int MAX_HOST_ATTEMPTS = 10;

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

    private final CatchUp catchUp = new CatchUp();

    private boolean haveVoters;

    /** The last request to create a replica, and how often in a row it was made. */
    private @Nullable Step lastHost;

    private int hostAttempts;

    /** To be called once a second while this node leads. */
    void look(ShardMap map, ShardView groups, Epochs epochs) {
        catchUp.observe(groups);
        lasting = Symptom.count(map, groups, epochs, lasting, earlier, catchUp);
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
        Step step = next(state, all);
        if (step instanceof ShardStep.Host host) {
            hostAttempts = host.equals(lastHost) ? hostAttempts + 1 : 1;
            lastHost = host;
            if (hostAttempts >= MAX_HOST_ATTEMPTS) {
                lasting = new LinkedHashMap<>(lasting);
                lasting.put(Symptom.avoided(host.node()), 1);
            }
        } else if (step instanceof ShardStep.Feed) {
            lastHost = null;
        }
        return step;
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
