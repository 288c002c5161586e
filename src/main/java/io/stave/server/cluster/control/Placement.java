package io.stave.server.cluster.control;

import io.stave.server.cluster.members.Report;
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
 * Says which nodes are to have the replicas of which shard. Depends on nothing but what it is given, moves as little as
 * that allows, and wants nothing more once it has been followed, whole or step by step.
 */
public final class Placement {

    /**
     * A node that may have replicas.
     *
     * @param zone what may fail together with it; empty if nobody has said
     * @param weight how much it is to have, compared with others
     * @param takesMore whether it may be given replicas and leads, and not only keep those it has
     */
    public record Node(String name, String zone, double weight, boolean takesMore) {

        /**
         * A node by what it has said of itself.
         *
         * @param said null if it has not said anything yet: then it keeps what it has
         * @param answers whether it still does
         */
        public static Node of(String name, @Nullable Report said, boolean answers) {
            if (said == null) {
                return new Node(name, "", MOST_WEIGHT, false);
            }
            boolean isUsual = said.weight() < 1 || said.weight() > MOST_WEIGHT;
            return new Node(
                    name,
                    said.zone(),
                    isUsual ? 1 : said.weight(),
                    answers && !said.state().shortOfSpace());
        }
    }

    /**
     * Which nodes are to have a shard.
     *
     * @param voters those whose majority decides, the one that is to lead first
     * @param learners one in each other region, if it can have it
     */
    record Places(List<String> voters, List<String> learners) {

        List<String> all() {
            return Stream.concat(voters.stream(), learners.stream()).toList();
        }
    }

    /** The most that a node may want to have, compared with others. */
    public static final int MOST_WEIGHT = 100;

    private final Map<String, Node> nodes = new TreeMap<>();
    private final int replicas;

    /** The nodes of each shard, the one that is to lead first. */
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
     * Places replicas.
     *
     * @param now the nodes that each shard has; those that are not among the nodes leave it
     * @return the nodes that each is to have, the one that is to lead first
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
        placement.spreadLeads();
        return new LinkedHashMap<>(placement.shards);
    }

    /**
     * Places replicas where the nodes are in several regions.
     *
     * @param regions the nodes of each
     * @param primary the region where the replicas are that vote
     * @param now the nodes that each shard has, in whichever region, and whether they vote or not
     */
    static Map<Integer, Places> of(
            Map<String, List<Node>> regions, String primary, int replicas, Map<Integer, List<String>> now) {
        Map<Integer, List<String>> learners = new HashMap<>();
        regions.forEach((region, nodes) -> {
            if (!region.equals(primary)) {
                of(nodes, 1, now).forEach((shard, one) -> learners.computeIfAbsent(shard, unused -> new ArrayList<>())
                        .addAll(one));
            }
        });
        Map<Integer, Places> places = new LinkedHashMap<>();
        of(regions.getOrDefault(primary, List.of()), replicas, now)
                .forEach((shard, voters) ->
                        places.put(shard, new Places(voters, learners.getOrDefault(shard, List.of()))));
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

    /** How full a node would be with so many replicas more. */
    private double load(String node, int more) {
        return (shardsOf(node).size() + more) / node(node).weight();
    }

    /** How many members of a shard other than one node share a zone with it. */
    private long neighbours(int shard, String node) {
        String zone = node(node).zone();
        return zone.isEmpty()
                ? 0
                : of(shard).stream()
                        .filter(other ->
                                !other.equals(node) && node(other).zone().equals(zone))
                        .count();
    }

    /** Gives a shard as many replicas as it is to have, in as many zones as there are. */
    private void complete(int shard) {
        while (of(shard).size() > replicas) {
            remove(shard, worst(shard));
        }
        while (of(shard).size() < replicas) {
            String next = best(shard);
            if (next == null) {
                return; // there are not enough nodes
            }
            add(shard, next);
        }
        while (true) {
            String crowded = worst(shard);
            String next = best(shard);
            if (next == null || neighbours(shard, next) >= neighbours(shard, crowded)) {
                return;
            }
            remove(shard, crowded);
            add(shard, next);
        }
    }

    /** The member that a shard can best do without. */
    private String worst(int shard) {
        return of(shard).stream()
                .max(Comparator.comparingLong((String node) -> neighbours(shard, node))
                        .thenComparingDouble(node -> load(node, 0))
                        .thenComparing(node -> affinity(shard, node)))
                .orElseThrow();
    }

    /** The node that is to get a replica next; null if all have one. */
    private @Nullable String best(int shard) {
        return nodes.values().stream()
                .filter(node -> node.takesMore() && !of(shard).contains(node.name()))
                .map(Node::name)
                .min(Comparator.comparingLong((String node) -> neighbours(shard, node))
                        .thenComparingDouble(node -> load(node, 1))
                        .thenComparing(node -> affinity(shard, node)))
                .orElse(null);
    }

    /** Decides between equals, so that the shards of one node are not those of another too. */
    private static int affinity(int shard, String node) {
        int hash = 31 * node.hashCode() + shard;
        hash *= 0x9E3779B1;
        return hash ^ hash >>> 15;
    }

    /** Moves replicas from full nodes to empty ones, as long as the full one stays the fuller. */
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
            // What it has afterwards has to be less than what the other had before, or it would be moved back.
            if (load(to, 1) >= load(from, 0) - 1e-9) {
                return false;
            }
            if (!node(to).takesMore()) {
                continue;
            }
            Integer shard = shardsOf(from).stream()
                    .filter(one -> !of(one).contains(to) && fits(one, from, to))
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

    /** Whether a shard has no more members in one zone if one node takes the place of another. */
    private boolean fits(int shard, String from, String to) {
        long others = neighbours(shard, to) - (sameZone(from, to) ? 1 : 0);
        return others <= neighbours(shard, from);
    }

    private boolean sameZone(String one, String other) {
        return !node(one).zone().isEmpty()
                && node(one).zone().equals(node(other).zone());
    }

    /** Has each node lead about as many shards as the others, compared with what it is to have. */
    private void spreadLeads() {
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
