package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.control.Placement.Assignment;
import io.stave.server.cluster.control.Placement.Node;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.wire.Fields;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests replica placement, and how many replicas move when nodes are added or removed. */
@Tag("long")
class PlacementTest {

    private static final int REPLICAS = 3;

    private static Node node(int number, String zone) {
        return new Node("10.0.0." + number + ":7380", zone, 1, true);
    }

    private static List<Node> nodes(int count) {
        return new ArrayList<>(
                IntStream.range(0, count).mapToObj(number -> node(number, "")).toList());
    }

    private static Map<Integer, List<String>> shards(int count) {
        Map<Integer, List<String>> shards = new HashMap<>();
        IntStream.range(0, count).forEach(shard -> shards.put(shard, List.of()));
        return shards;
    }

    private static Map<String, Integer> loads(Map<Integer, List<String>> placed) {
        Map<String, Integer> loads = new HashMap<>();
        placed.values().forEach(members -> members.forEach(node -> loads.merge(node, 1, Integer::sum)));
        return loads;
    }

    private static int moved(Map<Integer, List<String>> before, Map<Integer, List<String>> after) {
        int moved = 0;
        for (Map.Entry<Integer, List<String>> shard : after.entrySet()) {
            moved += (int) shard.getValue().stream()
                    .filter(node -> !before.get(shard.getKey()).contains(node))
                    .count();
        }
        return moved;
    }

    private static void assertEven(Map<Integer, List<String>> placed, int nodes) {
        double share = (double) placed.size() * REPLICAS / nodes;
        Map<String, Integer> loads = loads(placed);
        assertEquals(Math.min(nodes, placed.size() * REPLICAS), loads.size());
        loads.forEach((node, load) -> assertTrue(Math.abs(load - share) < 2, () -> node + " has " + load));
        Map<String, Integer> leads = new HashMap<>();
        placed.values().forEach(members -> leads.merge(members.get(0), 1, Integer::sum));
        leads.forEach((node, load) ->
                assertTrue(load <= (double) placed.size() / nodes + 2, () -> node + " leads " + load));
        placed.values().forEach(members -> assertEquals(members.size(), new HashSet<>(members).size()));
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 4, 10, 100})
    void addingANodeRebalancesWithMinimalReplicaMovement(int count) {
        List<Node> nodes = nodes(count);
        Map<Integer, List<String>> before = Placement.of(nodes, REPLICAS, shards(2 * count));
        assertEven(before, count);
        assertEquals(before, Placement.of(nodes, REPLICAS, before), "a balanced placement should be stable");

        nodes.add(node(count, ""));
        Map<Integer, List<String>> after = Placement.of(nodes, REPLICAS, before);
        assertEven(after, count + 1);
        assertTrue(moved(before, after) <= 2 * REPLICAS, () -> moved(before, after) + " replicas moved");

        nodes.remove(0);
        Map<Integer, List<String>> left = Placement.of(nodes, REPLICAS, after);
        assertEven(left, count);
        int had = loads(after).get("10.0.0.0:7380");
        assertTrue(
                moved(after, left) <= had + 2, () -> moved(after, left) + " replicas moved, but the minimum is " + had);
    }

    @Test
    void rebalancingAThousandNodesMovesFewReplicas() {
        addingANodeRebalancesWithMinimalReplicaMovement(1_000);
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 4, 10, 100})
    void nodeWeightChangeRebalancesWithMinimalReplicaMovement(int count) {
        List<Node> nodes = nodes(count);
        int shards = 4 * count;
        Map<Integer, List<String>> before = Placement.of(nodes, REPLICAS, shards(shards));
        String heavy = nodes.get(0).name();
        nodes.set(0, new Node(heavy, "", 2, true));
        Map<Integer, List<String>> after = Placement.of(nodes, REPLICAS, before);
        double share = 2.0 * shards / (count + 1);
        int gained = loads(after).get(heavy) - loads(before).get(heavy);
        assertEquals(Math.min(shards, REPLICAS * share), loads(after).get(heavy), 2);
        assertTrue(
                moved(before, after) <= gained + 2,
                () -> moved(before, after) + " replicas moved, but the minimum is " + gained);
        assertEquals(
                share,
                after.values().stream()
                        .filter(members -> members.get(0).equals(heavy))
                        .count(),
                2);
        assertEquals(after, Placement.of(nodes, REPLICAS, after));

        nodes.set(0, node(0, ""));
        Map<Integer, List<String>> back = Placement.of(nodes, REPLICAS, after);
        assertEven(back, count);
        assertTrue(
                moved(after, back) <= gained + 2,
                () -> moved(after, back) + " replicas moved, but the minimum is " + gained);
    }

    @Test
    void placementUsesReportedWeightsAndKeepsUnreportedNodesAsIs() {
        assertEquals(
                new Node("a", "north", 3, true),
                Node.of("a", NodeReport.decode(Fields.of("zone", "north", "weight", 3)), true));
        assertEquals(
                new Node("a", "", 3, false),
                Node.of("a", NodeReport.decode(Fields.of("weight", 3, "shortOfSpace", true)), true));
        assertEquals(new Node("a", "", 3, false), Node.of("a", NodeReport.decode(Fields.of("weight", 3)), false));
        for (Object unsuitable : List.of(0, -2, 1_000, Double.NaN, "2")) {
            assertEquals(
                    1,
                    Node.of("a", NodeReport.decode(Fields.of("weight", unsuitable)), true)
                            .weight());
        }
        assertEquals(
                1, Node.of("a", NodeReport.decode(Fields.of("zone", "")), true).weight(), "the default weight is 1");

        List<Node> nodes = nodes(6);
        nodes.set(0, new Node(nodes.get(0).name(), "", 3, true));
        Map<Integer, List<String>> placed = Placement.of(nodes, REPLICAS, shards(30));
        nodes.set(0, Node.of(nodes.get(0).name(), null, false));
        assertEquals(0, moved(placed, Placement.of(nodes, REPLICAS, placed)));
    }

    @Test
    void replicasAreSpreadAcrossZonesInProportionToNodeWeight() {
        List<Node> nodes = new ArrayList<>();
        for (int number = 0; number < 9; number++) {
            nodes.add(new Node("10.0.0." + number + ":7380", "zone" + number % 3, number < 3 ? 2 : 1, true));
        }
        Map<Integer, List<String>> placed = Placement.of(nodes, REPLICAS, shards(40));
        Map<String, String> zones = new HashMap<>();
        nodes.forEach(node -> zones.put(node.name(), node.zone()));
        placed.values()
                .forEach(members -> assertEquals(
                        REPLICAS, members.stream().map(zones::get).distinct().count()));
        Map<String, Integer> loads = loads(placed);
        nodes.forEach(node -> assertEquals(
                120 * node.weight() / 12, loads.get(node.name()), 1.0, () -> node + " has " + loads.get(node.name())));

        // A zone is lost and then returns.
        List<Node> left =
                nodes.stream().filter(node -> !node.zone().equals("zone1")).toList();
        Map<Integer, List<String>> without = Placement.of(left, REPLICAS, placed);
        without.values().forEach(members -> assertEquals(REPLICAS, members.size()));
        Placement.of(nodes, REPLICAS, without)
                .values()
                .forEach(members -> assertEquals(
                        REPLICAS, members.stream().map(zones::get).distinct().count()));
    }

    private static Map<Integer, List<String>> all(Map<Integer, Assignment> placed) {
        Map<Integer, List<String>> all = new HashMap<>();
        placed.forEach((shard, places) -> all.put(
                shard,
                Stream.concat(places.voters().stream(), places.learners().stream())
                        .toList()));
        return all;
    }

    @Test
    void eachSecondaryRegionGetsOneEvenlyPlacedReplicaPerShard() {
        List<Node> nodes = nodes(13);
        Map<String, List<Node>> regions =
                new TreeMap<>(Map.of("us", nodes.subList(0, 5), "eu", nodes.subList(5, 9), "ap", nodes.subList(9, 11)));
        Map<Integer, Assignment> placed = Placement.of(regions, "us", REPLICAS, shards(40));
        placed.values().forEach(places -> assertEquals(2, places.learners().size()));
        Map<String, Integer> loads = loads(all(placed));
        nodes.subList(0, 5).forEach(node -> assertEquals(24, loads.get(node.name()), 1));
        nodes.subList(5, 9).forEach(node -> assertEquals(10, loads.get(node.name()), 1));
        nodes.subList(9, 11).forEach(node -> assertEquals(20, loads.get(node.name()), 1));
        assertEquals(placed, Placement.of(regions, "us", REPLICAS, all(placed)));

        regions.put("ap", nodes.subList(9, 12));
        Map<Integer, Assignment> grown = Placement.of(regions, "us", REPLICAS, all(placed));
        assertEquals(13, moved(all(placed), all(grown)), 1);

        // Switch the primary region: it already has one replica of each shard, and the other regions keep one.
        Map<Integer, Assignment> turned = Placement.of(regions, "eu", REPLICAS, all(grown));
        assertEquals(2 * 40, moved(all(grown), all(turned)), 2);
        turned.forEach((shard, places) -> assertEquals(
                REPLICAS,
                places.voters().stream()
                        .filter(voter -> nodes.subList(5, 9).stream()
                                .anyMatch(node -> node.name().equals(voter)))
                        .count()));
    }

    /** The caller adds or drops one replica at a time and then recomputes the placement. */
    @Test
    void movingOneReplicaAtATimeConvergesOnAStablePlacement() {
        Random random = new Random(7);
        for (int round = 0; round < 30; round++) {
            List<Node> nodes = new ArrayList<>();
            int count = 1 + random.nextInt(8);
            for (int number = 0; number < count; number++) {
                nodes.add(
                        new Node("n" + number, "z" + random.nextInt(3), 1 + random.nextInt(2), random.nextInt(10) > 0));
            }
            Map<Integer, List<String>> now = new HashMap<>();
            for (int shard = 0; shard < 1 + random.nextInt(12); shard++) {
                List<String> members = new ArrayList<>();
                for (int number = 0; number < count; number++) {
                    if (random.nextInt(3) == 0) {
                        members.add("n" + number);
                    }
                }
                now.put(shard, members.isEmpty() ? new ArrayList<>(List.of("n0")) : members);
            }
            int steps = 0;
            while (step(now, Placement.of(nodes, REPLICAS, now))) {
                int taken = ++steps;
                assertTrue(taken < 500, "the placement does not converge");
            }
        }
    }

    private static boolean step(Map<Integer, List<String>> now, Map<Integer, List<String>> wanted) {
        for (Map.Entry<Integer, List<String>> shard : now.entrySet()) {
            List<String> members = shard.getValue();
            for (String node : wanted.get(shard.getKey())) {
                if (!members.contains(node)) {
                    return members.add(node);
                }
            }
            for (String node : members) {
                if (!wanted.get(shard.getKey()).contains(node)) {
                    return members.remove(node);
                }
            }
            if (!members.get(0).equals(wanted.get(shard.getKey()).get(0))) {
                String leader = wanted.get(shard.getKey()).get(0);
                members.remove(leader);
                members.add(0, leader);
                return true;
            }
        }
        return false;
    }
}
