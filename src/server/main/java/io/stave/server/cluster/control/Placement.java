package io.stave.server.cluster.control;

import io.stave.server.cluster.members.NodeReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Computes which nodes should hold each shard's replicas. It is a pure function that moves as few replicas as possible,
 * and is stable: once its result has been applied, at once or step by step, it asks for no further change.
 */
public final class Placement {

    /**
     * A node that may hold replicas.
     *
     * @param zone its failure domain; empty if not set
     * @param weight its relative share
     * @param takesMore whether it may be given new replicas and leaderships, rather than only keep its current ones
     */
    public record Node(String name, String zone, double weight, boolean takesMore) {

        /**
         * Describes a node from its report.
         *
         * @param report null if it has not reported yet, in which case it keeps what it has
         * @param responds whether it currently responds
         */
        public static Node of(String name, @Nullable NodeReport report, boolean responds) {
            if (report == null) {
                return new Node(name, "", MAX_WEIGHT, false);
            }
            boolean isUsual = report.weight() < 1 || report.weight() > MAX_WEIGHT;
            return new Node(
                    name,
                    report.zone(),
                    isUsual ? 1 : report.weight(),
                    responds && !report.state().shortOfSpace());
        }
    }

    /**
     * The target nodes of one shard.
     *
     * @param voters the voters, with the preferred leader first
     * @param learners one in each secondary region, where possible
     */
    record Assignment(List<String> voters, List<String> learners) {

        List<String> all() {
            return Stream.concat(voters.stream(), learners.stream()).toList();
        }
    }

    public static final int MAX_WEIGHT = 100;

    private final Map<String, Node> nodes = new TreeMap<>();
    private final int replicas;

    /** The nodes of each shard, with the preferred leader first. */
    private final Map<Integer, List<String>> shards = new TreeMap<>();

    /** The shards of each node. */
    private final Map<String, Set<Integer>> held = new HashMap<>();

    private Placement(List<Node> nodes, int replicas) {
        nodes.forEach(node -> {
            this.nodes.put(node.name(), node);
            held.put(node.name(), new HashSet<>());
        });
        this.replicas = replicas;
    }

    /**
     * Places replicas within one region.
     *
     * @param now each shard's current nodes; any that are not in {@code nodes} lose their replica
     * @return each shard's target nodes, with the preferred leader first
     */
    public static Map<Integer, List<String>> of(List<Node> nodes, int replicas, Map<Integer, List<String>> now) {
        Placement placement = new Placement(nodes, replicas);
        now.forEach((shard, members) -> {
            placement.shards.put(shard, new ArrayList<>());
            members.stream()
                    .filter(placement.nodes::containsKey)
                    .distinct()
                    .forEach(node -> placement.add(shard, node));
        });
        placement.shards.keySet().forEach(placement::complete);
        placement.balance();
        placement.balanceLeaders();
        return new LinkedHashMap<>(placement.shards);
    }

    /**
     * Places replicas across regions.
     *
     * @param regions the nodes of each region
     * @param primary the region that holds the voters
     * @param now each shard's current nodes, in any region and role
     */
    static Map<Integer, Assignment> of(
            Map<String, List<Node>> regions, String primary, int replicas, Map<Integer, List<String>> now) {
        Map<Integer, List<String>> learners = new HashMap<>();
        regions.forEach((region, nodes) -> {
            if (!region.equals(primary)) {
                of(nodes, 1, now)
                        .forEach((shard, one) -> learners.computeIfAbsent(shard, unused -> new ArrayList<>())
                                .addAll(one));
            }
        });
        Map<Integer, Assignment> places = new LinkedHashMap<>();
        of(regions.getOrDefault(primary, List.of()), replicas, now)
                .forEach((shard, voters) ->
                        places.put(shard, new Assignment(voters, learners.getOrDefault(shard, List.of()))));
        return places;
    }

    private List<String> of(int shard) {
        return shards.getOrDefault(shard, List.of());
    }

    private Node node(String name) {
        Node node = nodes.get(name);
        if (node == null) {
            throw new IllegalStateException("no node " + name);
        }
        return node;
    }

    private Set<Integer> shardsOf(String node) {
        return held.getOrDefault(node, Set.of());
    }

    private void add(int shard, String node) {
        of(shard).add(node);
        shardsOf(node).add(shard);
    }

    private void remove(int shard, String node) {
        of(shard).remove(node);
        shardsOf(node).remove(shard);
    }

    /** A node's weighted load with {@code more} additional replicas. */
    private double load(String node, int more) {
        return (shardsOf(node).size() + more) / node(node).weight();
    }

    /** How many of a shard's other replicas are in this node's zone. */
    private long replicasInSameZone(int shard, String node) {
        String zone = node(node).zone();
        return zone.isEmpty()
                ? 0
                : of(shard).stream()
                        .filter(other ->
                                !other.equals(node) && node(other).zone().equals(zone))
                        .count();
    }

    /** Brings a shard to the replication factor, spread over as many zones as possible. */
    private void complete(int shard) {
        while (of(shard).size() > replicas) {
            remove(shard, worst(shard));
        }
        while (of(shard).size() < replicas) {
            String next = best(shard);
            if (next == null) {
                return; // not enough nodes
            }
            add(shard, next);
        }
        while (true) {
            String crowded = worst(shard);
            String next = best(shard);
            if (next == null || replicasInSameZone(shard, next) >= replicasInSameZone(shard, crowded)) {
                return;
            }
            remove(shard, crowded);
            add(shard, next);
        }
    }

    /** The best replica to remove. */
    private String worst(int shard) {
        return of(shard).stream()
                .max(Comparator.comparingLong((String node) -> replicasInSameZone(shard, node))
                        .thenComparingDouble(node -> load(node, 0))
                        .thenComparingInt(node -> affinity(shard, node)))
                .orElseThrow();
    }

    /** The best node for another replica; null if none is eligible. */
    private @Nullable String best(int shard) {
        return nodes.values().stream()
                .filter(node -> node.takesMore() && !of(shard).contains(node.name()))
                .map(Node::name)
                .min(Comparator.comparingLong((String node) -> replicasInSameZone(shard, node))
                        .thenComparingDouble(node -> load(node, 1))
                        .thenComparingInt(node -> affinity(shard, node)))
                .orElse(null);
    }

    /** Breaks ties pseudo-randomly, so that two nodes do not end up with the same set of shards. */
    private static int affinity(int shard, String node) {
        int hash = 31 * node.hashCode() + shard;
        hash *= 0x9E3779B1;
        return hash ^ hash >>> 15;
    }

    /** Moves replicas from heavily to lightly loaded nodes for as long as that improves the balance. */
    private void balance() {
        boolean moved = true;
        while (moved) {
            List<String> empty = sorted(node -> load(node, 1));
            moved = sorted(node -> -load(node, 0)).stream().anyMatch(from -> moveOne(from, empty));
        }
    }

    private List<String> sorted(ToDoubleFunction<String> order) {
        return nodes.keySet().stream().sorted(Comparator.comparingDouble(order)).toList();
    }

    private boolean moveOne(String from, List<String> empty) {
        for (String to : empty) {
            // The target must end up below the source's previous load, or the replica would move back.
            if (load(to, 1) >= load(from, 0) - 1e-9) {
                return false;
            }
            if (!node(to).takesMore()) {
                continue;
            }
            Integer shard = shardsOf(from).stream()
                    .filter(one -> !of(one).contains(to) && keepsZoneSpread(one, from, to))
                    .min(Comparator.comparingInt(one -> affinity(one, to)))
                    .orElse(null);
            if (shard != null) {
                remove(shard, from);
                add(shard, to);
                return true;
            }
        }
        return false;
    }

    /** Whether moving a replica leaves the shard's zone diversity no worse. */
    private boolean keepsZoneSpread(int shard, String from, String to) {
        long others = replicasInSameZone(shard, to) - (sameZone(from, to) ? 1 : 0);
        return others <= replicasInSameZone(shard, from);
    }

    private boolean sameZone(String one, String other) {
        return !node(one).zone().isEmpty()
                && node(one).zone().equals(node(other).zone());
    }

    /** Balances leaders across nodes by weight. */
    private void balanceLeaders() {
        Map<String, Integer> leads = new HashMap<>();
        for (List<String> members : shards.values()) {
            if (!members.isEmpty()) {
                leads.merge(members.get(0), 1, Integer::sum);
            }
        }
        boolean moved = true;
        while (moved) {
            moved = false;
            for (List<String> members : shards.values()) {
                for (int i = 1; i < members.size(); i++) {
                    String from = members.get(0);
                    String to = members.get(i);
                    if (node(to).takesMore() && share(leads, to, 1) < share(leads, from, 0) - 1e-9) {
                        leads.merge(from, -1, Integer::sum);
                        leads.merge(to, 1, Integer::sum);
                        members.set(i, from);
                        members.set(0, to);
                        moved = true;
                    }
                }
            }
        }
    }

    private double share(Map<String, Integer> leads, String node, int more) {
        return (leads.getOrDefault(node, 0) + more) / node(node).weight();
    }
}
