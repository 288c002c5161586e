package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.control.Placement.Assignment;
import io.stave.server.cluster.control.ShardCondition.Kind;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.wire.ControlRpc;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Moves the replicas of all shards to the nodes that {@link Placement} chooses, and drains nodes that are leaving. A
 * new replica catches up as a learner, and is then promoted as {@link VoterSequencer} allows.
 */
final class ReplicaPlanner implements Planner {

    /** Reports may be a few seconds old, so a condition must hold for this many ticks. */
    static final int CONFIRM_TICKS = 5;

    /** How long a new shard's replica may take to be created from its parent. */
    static final int NEW_REPLICA_TICKS = 300;

    /** The maximum lag of a replica that is to become a voter or the leader. */
    static final long MAX_LAG_ENTRIES = 1_000;

    private static final Step WAIT = new ShardStep.Wait();

    @Override
    public @Nullable Step next(ClusterState state) {
        ShardView groups = state.groups();
        Map<Integer, List<String>> now = new HashMap<>();
        boolean areLed = true;
        for (Part part : state.map().shards()) {
            boolean isLed = groups.leader(part.number()) != null;
            if (!isLed
                    && state.ticks(new ShardCondition(Kind.NO_LEADER, part.number())) < ShardPlanner.ELECTION_TICKS) {
                return WAIT;
            }
            areLed &= isLed;
            now.put(part.number(), isLed ? healthyNodes(state, part) : nodes(part.all()));
        }
        Map<String, List<Placement.Node>> nodes = candidates(state);
        String primary = state.regions().primary();
        List<Endpoint> voting = nodes.getOrDefault(primary, List.of()).stream()
                .map(node -> endpoint(node.name()))
                .toList();
        if (!groups.majorityResponds(voting)) {
            return WAIT; // Otherwise shards would drop replicas in favor of ones that cannot be created.
        }
        Map<Integer, Assignment> wanted = place(state, nodes, now);
        for (Part part : byUrgency(state)) {
            Step step = groups.leader(part.number()) == null
                    ? null
                    : new ShardPlan(state, part, now, wanted, Math.min(ShardMap.REPLICAS, voting.size())).next();
            if (step != null) {
                return step;
            }
        }
        Step step = cleanUp(state);
        return step != null ? step : areLed ? removeDrained(state) : WAIT;
    }

    /** Places the replicas without stuck ones and avoided nodes, except where a shard would then have fewer. */
    private static Map<Integer, Assignment> place(
            ClusterState state, Map<String, List<Placement.Node>> nodes, Map<Integer, List<String>> now) {
        String primary = state.regions().primary();
        Map<Integer, Assignment> usual = Placement.of(nodes, primary, ShardMap.REPLICAS, now);
        List<Placement.Node> voting = nodes.getOrDefault(primary, List.of());
        List<String> names = voting.stream().map(Placement.Node::name).toList();
        Map<Integer, List<String>> kept = new HashMap<>();
        now.forEach((shard, holders) -> {
            List<String> rest = new ArrayList<>(holders);
            state.groups().all(shard).stream()
                    .filter(member -> names.contains(node(member)) && isAbandoned(state, shard, member))
                    .forEach(member -> rest.remove(node(member)));
            kept.put(shard, rest);
        });
        List<Placement.Node> willing = voting.stream()
                .map(one -> isAvoided(state, endpoint(one.name()))
                        ? new Placement.Node(one.name(), one.zone(), one.weight(), false)
                        : one)
                .toList();
        if (kept.equals(now) && willing.equals(voting)) {
            return usual;
        }
        Map<String, List<Placement.Node>> others = new TreeMap<>(nodes);
        others.put(primary, willing);
        Map<Integer, Assignment> places = new HashMap<>(usual);
        Placement.of(others, primary, ShardMap.REPLICAS, kept)
                .forEach((shard, avoiding) -> places.merge(
                        shard,
                        avoiding,
                        (old, next) -> next.voters().size() < old.voters().size() ? old : next));
        return places;
    }

    private static boolean isAvoided(ClusterState state, Endpoint node) {
        return state.ticks(ShardCondition.avoided(node)) > 0;
    }

    /** A learner on an avoided node is abandoned at once, so that a little progress does not reverse the decision. */
    private static boolean isAbandoned(ClusterState state, int shard, PeerId member) {
        return ShardCondition.isStuck(state.conditionTicks(), state.groups(), shard, member)
                || (isAvoided(state, member.getEndpoint())
                        && state.ticks(new ShardCondition(Kind.REPLICA_BEHIND, shard, member)) > 0);
    }

    /** Shards with fewer voters first: a repair must not wait for a replica that only moves for balance. */
    private static List<Part> byUrgency(ClusterState state) {
        ShardView groups = state.groups();
        return state.map().shards().stream()
                .sorted(Comparator.comparingLong(part -> Math.min(
                        ShardMap.REPLICAS,
                        groups.voters(part.number()).stream()
                                .filter(member ->
                                        groups.responds(member.getEndpoint()) && !groups.isMissing(member, part))
                                .count())))
                .toList();
    }

    /** A member's node name in {@link Placement}. */
    private static String node(PeerId member) {
        return member.getEndpoint().toString();
    }

    private static List<String> nodes(List<PeerId> members) {
        return members.stream().map(ReplicaPlanner::node).toList();
    }

    private static Endpoint endpoint(String node) {
        return Objects.requireNonNull(PeerId.parsePeer(node)).getEndpoint();
    }

    /** The nodes with a healthy replica, the leader's first. */
    private static List<String> healthyNodes(ClusterState state, Part part) {
        ShardView groups = state.groups();
        PeerId leader = Objects.requireNonNull(groups.leader(part.number())).name();
        List<String> sound = new ArrayList<>(List.of(node(leader)));
        groups.all(part.number()).stream()
                .filter(member -> !member.equals(leader)
                        && state.ticks(new ShardCondition(Kind.REPLICA_MISSING, part.number(), member))
                                < (groups.canBeCreatedFromParent(member, part) ? NEW_REPLICA_TICKS : CONFIRM_TICKS))
                .forEach(member -> sound.add(node(member)));
        return sound;
    }

    /** The nodes that may hold replicas, by region. */
    private static Map<String, List<Placement.Node>> candidates(ClusterState state) {
        Regions regions = state.regions();
        Map<String, List<Placement.Node>> nodes = new TreeMap<>();
        for (PeerId member : state.members()) {
            if (!state.map().leaving().contains(member.toString())) {
                String region = regions.votes(member) ? regions.primary() : regions.of(member);
                boolean isResponding = state.groups().responds(member.getEndpoint());
                nodes.computeIfAbsent(region, unused -> new ArrayList<>())
                        .add(Placement.Node.of(node(member), state.reports().get(member), isResponding));
            }
        }
        return nodes;
    }

    /** Deletes orphaned replicas, and updates the members in the shard map. */
    private static @Nullable Step cleanUp(ClusterState state) {
        for (Map.Entry<ShardCondition, Integer> seen : state.conditionTicks().entrySet()) {
            ShardCondition condition = seen.getKey();
            PeerId replica = condition.replica();
            if (condition.kind() == Kind.REPLICA_ORPHANED && replica != null && seen.getValue() >= CONFIRM_TICKS) {
                if (isAvoided(state, replica.getEndpoint()) && seen.getValue() % CONFIRM_TICKS != 0) {
                    continue; // The drop may never succeed, and must not block later steps.
                }
                return new ShardStep.ReplicaRequest(
                        replica.getEndpoint(), ReplicaProtocol.DROP, condition.shard(), replica);
            }
        }
        ShardView groups = state.groups();
        ShardMap known = state.map();
        for (Part part : state.map().shards()) {
            List<PeerId> group = groups.voters(part.number());
            known = group.isEmpty()
                    ? known
                    : known.with(part.number(), one -> one.with(group, groups.learners(one.number())));
        }
        return known.equals(state.map()) ? null : new ShardStep.SaveMap(known, "");
    }

    /** Removes a leaving node from the cluster once it is drained. */
    private static @Nullable Step removeDrained(ClusterState state) {
        List<String> leaving = state.map().leaving();
        List<PeerId> members = state.members().stream()
                .filter(member -> leaving.contains(member.toString()))
                .toList();
        if (members.size() < leaving.size()) {
            return new ShardStep.SaveMap(state.map().leaving(NodeFile.names(members)), "");
        }
        if (members.isEmpty()) {
            return null;
        }
        // One removal may have to wait for another, such as that of a leaving node that is down.
        return members.stream()
                .filter(member -> !isUsed(state, member) && state.canSpare(member))
                .findFirst()
                .map(member -> OperatorRequests.remove(state, member, " has no replicas left and leaves the cluster"))
                .orElse(WAIT);
    }

    /** Whether any shard still has a replica on this node. */
    private static boolean isUsed(ClusterState state, PeerId member) {
        return state.map().shards().stream()
                .flatMap(part -> state.groups().all(part.number()).stream())
                .anyMatch(replica -> replica.getEndpoint().equals(member.getEndpoint()));
    }

    /** Plans the next step for one shard that has a leader. */
    private static final class ShardPlan {
        private final ClusterState state;
        private final ShardMap map;
        private final ShardView groups;
        private final Part part;
        private final int number;
        private final ShardState leader;

        /** The nodes with a healthy replica. */
        private final List<String> healthy;

        private final Assignment wanted;

        /** How many voters it could have if all nodes responded. */
        private final int possible;

        private final Map<String, PeerId> membersByNode = new HashMap<>();

        ShardPlan(
                ClusterState state,
                Part part,
                Map<Integer, List<String>> sound,
                Map<Integer, Assignment> wanted,
                int possible) {
            this.state = state;
            this.possible = possible;
            this.map = state.map();
            this.groups = state.groups();
            this.part = part;
            this.number = part.number();
            this.leader = Objects.requireNonNull(groups.leader(number));
            this.healthy = sound.getOrDefault(number, List.of());
            this.wanted = Objects.requireNonNull(wanted.get(number));
            groups.all(number).forEach(member -> membersByNode.putIfAbsent(node(member), member));
        }

        @Nullable
        Step next() {
            for (PeerId member : leader.learners()) {
                if (!wanted.all().contains(node(member)) && isAbandoned(state, number, member)) {
                    return remove(member); // Its transfer would compete with that of its successor.
                }
            }
            for (String node : wanted.all()) {
                PeerId member = membersByNode.get(node);
                if (member == null) {
                    return add(endpoint(node));
                }
                Step removed = healthy.contains(node) ? null : remove(member);
                if (removed != null) {
                    return removed;
                }
            }
            List<PeerId> voters = wanted.voters().stream()
                    .map(membersByNode::get)
                    .filter(Objects::nonNull)
                    .toList();
            List<PeerId> lost = groups.all(number).stream()
                    .filter(member -> !isAvailable(member))
                    .toList();
            List<PeerId> ready = voters.stream().filter(this::isReady).toList();
            VoterSequencer.VoterChange change = VoterSequencer.next(groups.voters(number), voters, lost, ready);
            boolean isSmaller = change != null
                    && !change.begins()
                    && groups.voters(number).size() <= possible
                    && wanted.voters().size() < possible;
            if (isSmaller) {
                return null; // Do not shrink: another node may come back and take its place.
            }
            if (change != null) {
                return change.member().equals(leader.name())
                        ? transferLeadership()
                        : change.begins() ? promote(change.member()) : remove(change.member());
            }
            if (voters.stream()
                    .anyMatch(member ->
                            leader.learners().contains(member) && !ready.contains(member) && !lost.contains(member))) {
                return WAIT; // Replicas catch up one at a time.
            }
            for (PeerId member : leader.learners()) {
                if (!wanted.all().contains(node(member))) {
                    return remove(member);
                }
            }
            return wanted.voters().isEmpty() || wanted.voters().get(0).equals(node(leader.name()))
                    ? null
                    : transferLeadership();
        }

        /**
         * Whether a replica is usable right now. One that is not may still count as healthy, since it may only be late.
         */
        private boolean isAvailable(PeerId member) {
            return groups.responds(member.getEndpoint()) && !groups.isMissing(member, part);
        }

        private Step ask(ControlRpc<ReplicaChange, ?> what, PeerId member) {
            return new ShardStep.ReplicaRequest(leader.name().getEndpoint(), what, number, member);
        }

        /** Whether a replica has nearly caught up. */
        private boolean isReady(PeerId member) {
            return groups.replica(member.getEndpoint(), number)
                    .filter(replica -> replica.name().equals(member)
                            && replica.problem().isEmpty()
                            && state.ticks(new ShardCondition(Kind.REPLICA_BEHIND, number, member)) == 0
                            && replica.applied() > 0
                            && replica.applied() > leader.applied() - MAX_LAG_ENTRIES)
                    .isPresent();
        }

        /** Creates an empty replica on a node, then adds it as a learner. */
        private Step add(Endpoint node) {
            ShardState begun = groups.replica(node, number).orElse(null);
            if (begun == null) {
                return new ShardStep.CreateReplica(node, number);
            }
            return begun.stopped()
                    ? new ShardStep.ReplicaRequest(node, ReplicaProtocol.DROP, number, begun.name())
                    : new ShardStep.AddLearner(leader.name().getEndpoint(), number, begun.name());
        }

        /**
         * JRaft cannot promote a learner, so it is removed and added back as a voter. After a failure in between, it is
         * added like any new replica.
         */
        private Step promote(PeerId member) {
            return new ShardStep.Sequence(ask(ReplicaProtocol.REMOVE, member), ask(ReplicaProtocol.ADD, member));
        }

        /** Removes a replica; null if it may still be needed, or the remaining available voters would be no quorum. */
        private @Nullable Step remove(PeerId member) {
            List<PeerId> others =
                    leader.members().stream().filter(one -> !one.equals(member)).toList();
            boolean areEnough = others.stream().filter(this::isAvailable).count() > others.size() / 2;
            return (leader.members().contains(member) && !areEnough) || isNeededByChild(member)
                    ? null
                    : ask(ReplicaProtocol.REMOVE, member);
        }

        /**
         * Whether this replica's node may still have to create a child shard's replica from it. Outside the group it
         * would never learn of the split.
         */
        private boolean isNeededByChild(PeerId member) {
            return map.parts().stream().filter(made -> made.parent() == number).anyMatch(made -> {
                List<PeerId> group = groups.all(made.number());
                return (group.isEmpty() ? made.all() : group).contains(member)
                        && (!groups.responds(member.getEndpoint()) || groups.canBeCreatedFromParent(member, made));
            });
        }

        /**
         * Transfers leadership to the preferred node or, if the leader is to lose its replica, to the first eligible
         * one.
         */
        private @Nullable Step transferLeadership() {
            boolean mayStay = wanted.voters().contains(node(leader.name()));
            // A leader that must go accepts a larger lag, so that heavy writes cannot block the transfer.
            long behind = mayStay ? MAX_LAG_ENTRIES : 100 * MAX_LAG_ENTRIES;
            for (String node : mayStay ? wanted.voters().subList(0, 1) : wanted.voters()) {
                for (PeerId member : groups.voters(number)) {
                    Optional<ShardState> replica = groups.replica(member.getEndpoint(), number);
                    if (node(member).equals(node)
                            && !member.equals(leader.name())
                            && isAvailable(member)
                            && replica.isPresent()
                            && replica.get().applied() > leader.applied() - behind) {
                        return ask(ReplicaProtocol.LEAD, member);
                    }
                }
            }
            return null;
        }
    }
}
