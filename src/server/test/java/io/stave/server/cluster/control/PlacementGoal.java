package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.control.SimulatedEntry.Members;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** The replica placement that a cluster must converge to once faults stop. */
final class PlacementGoal {

    private final Simulation simulation;
    private final List<SimulatedNode> nodes;

    /** For each node, the shards in which it votes and those that it leads. */
    private final Map<SimulatedNode, Set<Integer>> held = new HashMap<>();

    private final Map<SimulatedNode, Set<Integer>> led = new HashMap<>();

    private PlacementGoal(Simulation simulation, ShardMap map, Members members) {
        this.simulation = simulation;
        this.nodes = members.voters().stream().map(this::node).toList();
        nodes.forEach(node -> {
            held.put(node, new HashSet<>());
            led.put(node, new HashSet<>());
        });
        for (Part part : map.shards()) {
            part.members().forEach(replica -> shards(held, node(replica)).add(part.number()));
            shards(led, simulation.leader(part.number()).node).add(part.number());
        }
    }

    private static Set<Integer> shards(Map<SimulatedNode, Set<Integer>> of, SimulatedNode node) {
        return of.computeIfAbsent(node, unused -> new HashSet<>());
    }

    private SimulatedNode node(PeerId member) {
        Endpoint at = member.getEndpoint();
        return simulation.nodes.get(at);
    }

    /** Describes the first unmet goal, or returns an empty string. */
    static String missing(Simulation simulation, ShardMap map, Members members) {
        PlacementGoal places = new PlacementGoal(simulation, map, members);
        for (Part part : map.shards()) {
            String crowded = places.crowded(part);
            if (!crowded.isEmpty()) {
                return crowded;
            }
        }
        return places.held.size() > places.nodes.size()
                ? "some shard voters are on nodes that are not cluster voters: " + places.held
                : places.uneven();
    }

    /** Checks that each failure domain has as few replicas of a shard as possible. */
    private String crowded(Part part) {
        Set<String> all = nodes.stream().map(node -> node.zone).collect(Collectors.toSet());
        long used = part.members().stream()
                .map(member -> node(member).zone)
                .distinct()
                .count();
        return used < Math.min(all.size(), part.members().size())
                ? "shard " + part.number() + " spans only " + used + " zones out of " + all
                : "";
    }

    /** Checks that no node is so much more loaded than another that rebalancing would help. */
    private String uneven() {
        boolean hasZones = nodes.stream().anyMatch(node -> !node.zone.isEmpty());
        for (SimulatedNode full : nodes) {
            for (SimulatedNode empty : nodes) {
                boolean canMove = !held.get(empty).containsAll(held.get(full));
                if (!hasZones && canMove && isMuchLess(held, empty, full)) {
                    return empty + " has " + held.get(empty) + ", and " + full + " " + held.get(full);
                }
                boolean canLead = led.get(full).stream().anyMatch(held.get(empty)::contains);
                if (canLead && isMuchLess(led, empty, full)) {
                    return empty + " leads " + led.get(empty) + ", and " + full + " " + led.get(full);
                }
            }
        }
        return "";
    }

    private static boolean isMuchLess(
            Map<SimulatedNode, Set<Integer>> shards, SimulatedNode empty, SimulatedNode full) {
        return (shards.get(empty).size() + 1.0) / empty.weight
                < (double) shards.get(full).size() / full.weight;
    }
}
