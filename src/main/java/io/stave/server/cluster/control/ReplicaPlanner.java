package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.control.Placement.Places;
import io.stave.server.cluster.control.Symptom.Kind;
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
 * Brings the replicas of all shards to the nodes where {@link Placement} wants them, and empties nodes that are to
 * leave. A replica first gets all data, and then votes as {@link Succession} says.
 */
final class ReplicaPlanner implements Planner {

    /** What is seen at nodes may be some seconds old: for so many looks it has to be the same. */
    static final int LOOKS = 5;

    /** A new shard's replica may still be made for so long. */
    static final int LOOKS_AT_NEW = 300;

    /** So many entries a node may be behind that is to vote or to lead. */
    static final long MOST_BEHIND = 1_000;

    private static final Step WAIT = new ShardStep.Wait();

    @Override
    public @Nullable Step next(ClusterState state) {
        ShardView groups = state.groups();
        Map<Integer, List<String>> now = new HashMap<>();
        boolean areLed = true;
        for (Part part : state.map().shards()) {
            boolean isLed = groups.leader(part.number()) != null;
            if (!isLed && state.looks(new Symptom(Kind.NOT_LED, part.number())) < ShardPlanner.LOOKS_AT_ELECTION) {
                return WAIT;
            }
            areLed &= isLed;
            now.put(part.number(), isLed ? sound(state, part) : nodes(part.all()));
        }
        Map<String, List<Placement.Node>> nodes = candidates(state);
        String primary = state.regions().primary();
        List<Endpoint> voting = nodes.getOrDefault(primary, List.of()).stream()
                .map(node -> endpoint(node.name()))
                .toList();
        if (!groups.mostAnswer(voting)) {
            return WAIT; // Else the shards would give up replicas for some that cannot be made.
        }
        Map<Integer, Places> wanted = place(state, nodes, now);
        for (Part part : byUrgency(state)) {
            Step step = groups.leader(part.number()) == null
                    ? null
                    : new Shard(state, part, now, wanted, Math.min(ShardMap.REPLICAS, voting.size())).next();
            if (step != null) {
                return step;
            }
        }
        Step step = tidy(state);
        return step != null ? step : areLed ? letGo(state) : WAIT;
    }

    /** Places the replicas without stuck ones and avoided nodes, except where a shard would then have fewer. */
    private static Map<Integer, Places> place(
            ClusterState state, Map<String, List<Placement.Node>> nodes, Map<Integer, List<String>> now) {
        String primary = state.regions().primary();
        Map<Integer, Places> usual = Placement.of(nodes, primary, ShardMap.REPLICAS, now);
        List<Placement.Node> voting = nodes.getOrDefault(primary, List.of());
        List<String> names = voting.stream().map(Placement.Node::name).toList();
        Map<Integer, List<String>> kept = new HashMap<>();
        now.forEach((shard, holders) -> {
            List<String> rest = new ArrayList<>(holders);
            state.groups().all(shard).stream()
                    .filter(member -> names.contains(node(member)) && isGivenUp(state, shard, member))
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
        Map<Integer, Places> places = new HashMap<>(usual);
        Placement.of(others, primary, ShardMap.REPLICAS, kept)
                .forEach((shard, avoiding) -> places.merge(
                        shard,
                        avoiding,
                        (old, next) -> next.voters().size() < old.voters().size() ? old : next));
        return places;
    }

    private static boolean isAvoided(ClusterState state, Endpoint node) {
        return state.looks(Symptom.avoided(node)) > 0;
    }

    /** A learner on an avoided node is given up at once, so that a step of progress does not undo the decision. */
    private static boolean isGivenUp(ClusterState state, int shard, PeerId member) {
        return Symptom.isStuck(state.lasting(), state.groups(), shard, member)
                || (isAvoided(state, member.getEndpoint())
                        && state.looks(new Symptom(Kind.REPLICA_BEHIND, shard, member)) > 0);
    }

    /** Shards with fewer voters first: a repair must not wait for a replica that only moves for balance. */
    private static List<Part> byUrgency(ClusterState state) {
        ShardView groups = state.groups();
        return state.map().shards().stream()
                .sorted(Comparator.comparingLong(part -> Math.min(
                        ShardMap.REPLICAS,
                        groups.group(part.number()).stream()
                                .filter(member ->
                                        groups.answers(member.getEndpoint()) && !groups.isMissing(member, part))
                                .count())))
                .toList();
    }

    /** The node of a member, as {@link Placement} knows it. */
    private static String node(PeerId member) {
        return member.getEndpoint().toString();
    }

    private static List<String> nodes(List<PeerId> members) {
        return members.stream().map(ReplicaPlanner::node).toList();
    }

    private static Endpoint endpoint(String node) {
        return Objects.requireNonNull(PeerId.parsePeer(node)).getEndpoint();
    }

    /** The nodes whose replicas can be relied on, that of the leader first. */
    private static List<String> sound(ClusterState state, Part part) {
        ShardView groups = state.groups();
        PeerId leader = Objects.requireNonNull(groups.leader(part.number())).name();
        List<String> sound = new ArrayList<>(List.of(node(leader)));
        groups.all(part.number()).stream()
                .filter(member -> !member.equals(leader)
                        && state.looks(new Symptom(Kind.REPLICA_MISSING, part.number(), member))
                                < (groups.mayBeMade(member, part) ? LOOKS_AT_NEW : LOOKS))
                .forEach(member -> sound.add(node(member)));
        return sound;
    }

    /** The nodes that may have replicas, by their regions. */
    private static Map<String, List<Placement.Node>> candidates(ClusterState state) {
        Regions regions = state.regions();
        Map<String, List<Placement.Node>> nodes = new TreeMap<>();
        for (PeerId member : state.members()) {
            if (!state.map().leaving().contains(member.toString())) {
                String region = regions.votes(member) ? regions.primary() : regions.of(member);
                boolean answers = state.groups().answers(member.getEndpoint());
                nodes.computeIfAbsent(region, unused -> new ArrayList<>())
                        .add(Placement.Node.of(node(member), state.reports().get(member), answers));
            }
        }
        return nodes;
    }

    /** Has nodes delete replicas that are in no group any more, and notes who is in them. */
    private static @Nullable Step tidy(ClusterState state) {
        for (Map.Entry<Symptom, Integer> seen : state.lasting().entrySet()) {
            Symptom symptom = seen.getKey();
            PeerId replica = symptom.replica();
            if (symptom.kind() == Kind.REPLICA_LEFT && replica != null && seen.getValue() >= LOOKS) {
                if (isAvoided(state, replica.getEndpoint()) && seen.getValue() % LOOKS != 0) {
                    continue; // It may never succeed, and must not hold up what follows.
                }
                return new ShardStep.Ask(replica.getEndpoint(), ReplicaProtocol.DROP, symptom.shard(), replica);
            }
        }
        ShardView groups = state.groups();
        ShardMap known = state.map();
        for (Part part : state.map().shards()) {
            List<PeerId> group = groups.group(part.number());
            known = group.isEmpty()
                    ? known
                    : known.with(part.number(), one -> one.with(group, groups.learners(one.number())));
        }
        return known.equals(state.map()) ? null : new ShardStep.Save(known, "");
    }

    /** Removes a node that has no replicas any more from the cluster, if it is to leave. */
    private static @Nullable Step letGo(ClusterState state) {
        List<String> leaving = state.map().leaving();
        List<PeerId> members = state.members().stream()
                .filter(member -> leaving.contains(member.toString()))
                .toList();
        if (members.size() < leaving.size()) {
            return new ShardStep.Save(state.map().leaving(NodeFile.names(members)), "");
        }
        if (members.isEmpty()) {
            return null;
        }
        // One may wait for another: for a node that is lost, and is to leave too.
        return members.stream()
                .filter(member -> !isUsed(state, member) && state.canSpare(member))
                .findFirst()
                .map(member -> Wishes.remove(state, member, " has no replicas any more, and leaves the cluster"))
                .orElse(WAIT);
    }

    /** Whether a shard has to keep a node until another one has the data. */
    private static boolean isUsed(ClusterState state, PeerId member) {
        return state.map().shards().stream()
                .flatMap(part -> state.groups().all(part.number()).stream())
                .anyMatch(replica -> replica.getEndpoint().equals(member.getEndpoint()));
    }

    /** What is to be done for one shard, which somebody leads. */
    private static final class Shard {
        private final ClusterState state;
        private final ShardMap map;
        private final ShardView groups;
        private final Part part;
        private final int number;
        private final ShardState leader;

        /** The nodes whose replicas can be relied on. */
        private final List<String> sound;

        private final Places wanted;

        /** How many voters it could have if all nodes answered. */
        private final int possible;

        /** The members by their nodes. */
        private final Map<String, PeerId> there = new HashMap<>();

        Shard(
                ClusterState state,
                Part part,
                Map<Integer, List<String>> sound,
                Map<Integer, Places> wanted,
                int possible) {
            this.state = state;
            this.possible = possible;
            this.map = state.map();
            this.groups = state.groups();
            this.part = part;
            this.number = part.number();
            this.leader = Objects.requireNonNull(groups.leader(number));
            this.sound = sound.getOrDefault(number, List.of());
            this.wanted = Objects.requireNonNull(wanted.get(number));
            groups.all(number).forEach(member -> there.putIfAbsent(node(member), member));
        }

        @Nullable
        Step next() {
            for (PeerId member : leader.learners()) {
                if (!wanted.all().contains(node(member)) && isGivenUp(state, number, member)) {
                    return remove(member); // Its transfer would compete with that of its successor.
                }
            }
            for (String node : wanted.all()) {
                PeerId member = there.get(node);
                if (member == null) {
                    return add(endpoint(node));
                }
                Step removed = sound.contains(node) ? null : remove(member);
                if (removed != null) {
                    return removed;
                }
            }
            List<PeerId> voters = wanted.voters().stream()
                    .map(there::get)
                    .filter(Objects::nonNull)
                    .toList();
            List<PeerId> lost = groups.all(number).stream()
                    .filter(member -> !isThere(member))
                    .toList();
            List<PeerId> ready = voters.stream().filter(this::isReady).toList();
            Succession.Step change = Succession.next(groups.group(number), voters, lost, ready);
            boolean isSmaller = change != null
                    && !change.begins()
                    && groups.group(number).size() <= possible
                    && wanted.voters().size() < possible;
            if (isSmaller) {
                return null; // Another node may answer again, and take its place.
            }
            if (change != null) {
                return change.member().equals(leader.name())
                        ? lead()
                        : change.begins() ? beginToVote(change.member()) : remove(change.member());
            }
            if (voters.stream()
                    .anyMatch(member ->
                            leader.learners().contains(member) && !ready.contains(member) && !lost.contains(member))) {
                return WAIT; // One after the other gets its data.
            }
            for (PeerId member : leader.learners()) {
                if (!wanted.all().contains(node(member))) {
                    return remove(member);
                }
            }
            return wanted.voters().isEmpty() || wanted.voters().get(0).equals(node(leader.name())) ? null : lead();
        }

        /** Whether a replica can be counted on now, though it may be sound if it is not: it may only be late. */
        private boolean isThere(PeerId member) {
            return groups.answers(member.getEndpoint()) && !groups.isMissing(member, part);
        }

        private Step ask(ControlRpc<ReplicaChange, ?> what, PeerId member) {
            return new ShardStep.Ask(leader.name().getEndpoint(), what, number, member);
        }

        /** Whether a replica lacks so little that it gets the rest in a moment. */
        private boolean isReady(PeerId member) {
            return groups.replica(member.getEndpoint(), number)
                    .filter(replica -> replica.name().equals(member)
                            && replica.problem().isEmpty()
                            && state.looks(new Symptom(Kind.REPLICA_BEHIND, number, member)) == 0
                            && replica.applied() > 0
                            && replica.applied() > leader.applied() - MOST_BEHIND)
                    .isPresent();
        }

        /** Has a node begin with an empty replica, then has the leader send it the data. */
        private Step add(Endpoint node) {
            ShardState begun = groups.replica(node, number).orElse(null);
            if (begun == null) {
                return new ShardStep.Host(node, number);
            }
            return begun.stopped()
                    ? new ShardStep.Ask(node, ReplicaProtocol.DROP, number, begun.name())
                    : new ShardStep.Feed(leader.name().getEndpoint(), number, begun.name());
        }

        /**
         * The engine cannot have a member vote that did not: it leaves the group, and comes back. If something fails in
         * between, it is taken in again as any other.
         */
        private Step beginToVote(PeerId member) {
            return new ShardStep.Both(ask(ReplicaProtocol.REMOVE, member), ask(ReplicaProtocol.ADD, member));
        }

        /** Has the shard give up a replica; null if it may be needed, or the others that are there are no majority. */
        private @Nullable Step remove(PeerId member) {
            List<PeerId> others =
                    leader.members().stream().filter(one -> !one.equals(member)).toList();
            boolean areEnough = others.stream().filter(this::isThere).count() > others.size() / 2;
            return leader.members().contains(member) && !areEnough || mayHaveToMake(member)
                    ? null
                    : ask(ReplicaProtocol.REMOVE, member);
        }

        /**
         * Whether a new shard may still lack a replica that this one's node is to make of its data. Without the group
         * it would never hear of it.
         */
        private boolean mayHaveToMake(PeerId member) {
            return map.parts().stream().filter(made -> made.parent() == number).anyMatch(made -> {
                List<PeerId> group = groups.all(made.number());
                return (group.isEmpty() ? made.all() : group).contains(member)
                        && (!groups.answers(member.getEndpoint()) || groups.mayBeMade(member, made));
            });
        }

        /** Has the first node lead that is to have a replica; if the leader is to have none, the first that can. */
        private @Nullable Step lead() {
            boolean mayStay = wanted.voters().contains(node(leader.name()));
            // Who cannot stay has to wait for the next one, however much is written.
            long behind = mayStay ? MOST_BEHIND : 100 * MOST_BEHIND;
            for (String node : mayStay ? wanted.voters().subList(0, 1) : wanted.voters()) {
                for (PeerId member : groups.group(number)) {
                    Optional<ShardState> replica = groups.replica(member.getEndpoint(), number);
                    if (node(member).equals(node)
                            && !member.equals(leader.name())
                            && isThere(member)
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
