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
            return "the cluster has no leader";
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
                    return node + " has the wrong role for its region: " + members;
                }
            } else if (members.all().contains(node.name)) {
                return node + " has left but is still listed as a member";
            }
        }
        String primary = simulation.checks.primary();
        if (primary != null && !regions.primary().equals(primary)) {
            return "the primary region is " + regions.primary() + " but the acknowledged one is " + primary;
        }
        if (!regions.changing().isEmpty()) {
            return regions.changing() + " is still changing its role";
        }
        int featureVersion = simulation.nodes.values().stream()
                .filter(node -> members.all().contains(node.name))
                .mapToInt(node -> node.featureVersion)
                .min()
                .orElseThrow();
        if (leader.applied.records.featureVersion() != featureVersion) {
            return "the feature version was not raised: " + leader.applied.records.featureVersion();
        }
        ShardMap map = leader.applied.records.map();
        return map.isSharded() ? missing(simulation, map, members, regions) : "";
    }

    private static String missing(Simulation simulation, ShardMap map, Members nodes, Regions regions) {
        if (nodes.voters().stream().allMatch(node -> map.leaving().contains(node.toString()))) {
            return ""; // They are waiting for another node, and so are the shards.
        }
        if (map.shards().size() < map.wanted() || !map.leaving().isEmpty()) {
            return "too few shards, or nodes are still leaving: " + map;
        }
        for (Part part : map.parts()) {
            if (part.into() != 0 || part.parent() != 0) {
                return "a split has not finished: " + part;
            }
        }
        int voting = Math.min(ShardMap.REPLICAS, nodes.voters().size());
        long others = regions.secondaryCount();
        Set<PeerId> used = new HashSet<>();
        for (Part part : map.shards()) {
            SimulatedReplica leader = simulation.leader(part.number());
            if (leader == null) {
                return "no leader for shard " + part.number();
            }
            Members members = leader.members();
            if (members.voters().size() != voting || members.learners().size() != others) {
                return "shard " + part.number() + " has the wrong number of replicas: " + members;
            }
            if (!part.members().equals(members.voters()) || !part.learners().equals(members.learners())) {
                return "the shard map lists the wrong replicas for shard " + part.number();
            }
            if (!leader.applied.records.slots().equals(part.slots())) {
                return "the map and shard " + part.number() + " disagree about its slots";
            }
            for (PeerId member : members.all()) {
                SimulatedReplica replica =
                        simulation.nodes.get(member.getEndpoint()).replica(part.number());
                if (replica == null || !replica.name.equals(member) || replica.last == null || replica.stopped) {
                    return member + " has no data for shard " + part.number();
                }
                if (!nodes.all().contains(replica.node.name)) {
                    return member + " has shard " + part.number() + " but is not in the cluster";
                }
                used.add(member);
            }
        }
        List<PeerId> left = simulation.nodes.values().stream()
                .filter(node -> nodes.all().contains(node.name))
                .flatMap(node -> node.shards.values().stream().map(replica -> replica.name))
                .filter(replica -> !used.contains(replica))
                .collect(Collectors.toList());
        return left.isEmpty() ? PlacementGoal.missing(simulation, map, nodes) : left + " are orphaned replicas";
    }
}
