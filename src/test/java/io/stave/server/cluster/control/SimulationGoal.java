package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.SimulatedEntry.Members;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The state that a cluster must converge to once faults stop. */
final class SimulationGoal {

    private SimulationGoal() {}

    /**
     * Describes the first unmet goal, or returns an empty string.
     *
     * @param unwanted the nodes that are to be removed
     */
    static String missing(Simulation simulation, Set<SimulatedNode> unwanted) {
        SimulatedReplica leader = simulation.leader(GroupContext.HOME);
        if (leader == null) {
            return "nobody leads the cluster";
        }
        if (!unwanted.isEmpty()) {
            return unwanted + " have not left";
        }
        Members members = leader.members();
        Regions regions = leader.applied.records.regions();
        for (SimulatedNode node : simulation.nodes.values()) {
            if (node.state != null && !node.state.isOut()) {
                if (node.state != State.MEMBER || !members.all().contains(node.name)) {
                    return node + " is not in the cluster: " + node.state + " " + members;
                }
                if (members.voters().contains(node.name) != regions.votes(node.region)) {
                    return node + " votes, or does not, against the wish: " + members;
                }
            } else if (members.all().contains(node.name)) {
                return node + " is out, and a member";
            }
        }
        String primary = simulation.checks.primary();
        if (primary != null && !regions.primary().equals(primary)) {
            return "the primary region is " + regions.primary() + ", though it was said to be " + primary;
        }
        if (!regions.changing().isEmpty()) {
            return regions.changing() + " is being changed";
        }
        int forms = simulation.nodes.values().stream()
                .filter(node -> members.all().contains(node.name))
                .mapToInt(node -> node.forms)
                .min()
                .orElseThrow();
        if (leader.applied.records.forms() != forms) {
            return "nobody uses the newest forms: " + leader.applied.records.forms();
        }
        ShardMap map = leader.applied.records.map();
        return map.isSharded() ? missing(simulation, map, members, regions) : "";
    }

    private static String missing(Simulation simulation, ShardMap map, Members nodes, Regions regions) {
        if (nodes.voters().stream().allMatch(node -> map.leaving().contains(node.toString()))) {
            return ""; // They are waiting for another node, and so are the shards.
        }
        if (map.shards().size() < map.wanted() || !map.leaving().isEmpty()) {
            return "there are too few shards, or nodes that are to leave: " + map;
        }
        for (Part part : map.parts()) {
            if (part.into() != 0 || part.parent() != 0) {
                return "a division has not ended: " + part;
            }
        }
        int voting = Math.min(ShardMap.REPLICAS, nodes.voters().size());
        long others = regions.secondaryCount();
        Set<PeerId> used = new HashSet<>();
        for (Part part : map.shards()) {
            SimulatedReplica leader = simulation.leader(part.number());
            if (leader == null) {
                return "nobody leads shard " + part.number();
            }
            Members members = leader.members();
            if (members.voters().size() != voting || members.learners().size() != others) {
                return "shard " + part.number() + " has other replicas than it should: " + members;
            }
            if (!part.members().equals(members.voters()) || !part.learners().equals(members.learners())) {
                return "the map does not say who has shard " + part.number();
            }
            if (!leader.applied.records.slots().equals(part.slots())) {
                return "the map and shard " + part.number() + " differ about its slots";
            }
            for (PeerId member : members.all()) {
                SimulatedReplica replica =
                        simulation.nodes.get(member.getEndpoint()).replica(part.number());
                if (replica == null || !replica.name.equals(member) || replica.last == null || replica.stopped) {
                    return member + " has no data of shard " + part.number();
                }
                if (!nodes.all().contains(replica.node.name)) {
                    return member + " has shard " + part.number() + ", and is not in the cluster";
                }
                used.add(member);
            }
        }
        List<PeerId> left = simulation.nodes.values().stream()
                .filter(node -> nodes.all().contains(node.name))
                .flatMap(node -> node.shards.values().stream().map(replica -> replica.name))
                .filter(replica -> !used.contains(replica))
                .collect(Collectors.toList());
        return left.isEmpty() ? PlacementGoal.missing(simulation, map, nodes) : left + " are replicas of nothing";
    }
}
