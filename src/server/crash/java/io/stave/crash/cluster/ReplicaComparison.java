package io.stave.crash.cluster;

import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.replica.Replica;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ShardInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Compares the nodes' data byte by byte after clients have stopped writing. Replicas stopped at different log indexes
 * cannot be compared, so the nodes are restarted until every replica has been compared.
 */
final class ReplicaComparison {

    private record ReplicaId(int shard, int node) {}

    private ReplicaComparison() {}

    /**
     * Stops all nodes and compares their data.
     *
     * @throws AssertionError if the data differs, or a replica never catches up
     */
    static void run(TestCluster cluster) throws IOException, InterruptedException {
        Set<ReplicaId> compared = new HashSet<>();
        for (long seconds = 1; ; seconds *= 2) {
            TimeUnit.SECONDS.sleep(seconds); // lets the last entries reach all replicas
            List<ReplicaId> left = replicas(cluster);
            for (int node : cluster.members()) {
                int unused = cluster.node(node).process.kill();
            }
            Map<Integer, Map<Integer, String>> digests = digests(cluster, left);
            System.out.println("Final digests, by shard and node: " + digests);
            for (int shard : digests.keySet()) {
                equal(shard, digests.get(shard)).forEach(node -> compared.add(new ReplicaId(shard, node)));
            }
            left.removeAll(compared);
            if (left.isEmpty()) {
                return;
            } else if (2 * seconds > TestCluster.TIMEOUT.toSeconds()) {
                throw new AssertionError("no other replica ever matched " + left + ": " + digests);
            }
            cluster.members().forEach(cluster::upgrade); // The release under test has opened their stores.
            cluster.heal();
        }
    }

    /** The replicas that must be equal. A node may still have a dropped replica, or be receiving a new one. */
    private static List<ReplicaId> replicas(TestCluster cluster) throws InterruptedException {
        List<ShardInfo> shards = new ArrayList<>();
        cluster.await(() -> {
            shards.clear();
            try (ClusterClient client = cluster.client(TestCluster.NO_NODE)) {
                shards.addAll(client.shards());
                shards.removeIf(ShardInfo::isEverywhere);
                return shards.stream().allMatch(ShardInfo::isLed);
            } catch (IOException | ServiceException e) {
                return false;
            }
        });
        List<ReplicaId> places = new ArrayList<>();
        for (int node : cluster.members()) {
            places.add(new ReplicaId(GroupContext.HOME, node));
            for (ShardInfo shard : shards) {
                if (shard.nodes().subList(0, shard.voters()).contains(cluster.name(node))) {
                    places.add(new ReplicaId(shard.number(), node));
                }
            }
        }
        return places;
    }

    private static Map<Integer, Map<Integer, String>> digests(TestCluster cluster, List<ReplicaId> places) {
        Map<Integer, Map<Integer, String>> digests = new TreeMap<>();
        for (ReplicaId place : places) {
            Path root = NodeDirectory.of(cluster.node(place.node).data());
            Path data = root.resolve(place.shard == GroupContext.HOME ? "data" : "shards/" + place.shard + "/data");
            Map<Integer, String> ofShard = digests.computeIfAbsent(place.shard, shard -> new TreeMap<>());
            if (Files.exists(data)) {
                try (Replica replica = new Replica(data, transaction -> new CompletableFuture<>(), Runnable::run)) {
                    ofShard.put(place.node, replica.digest());
                }
            }
        }
        return digests;
    }

    /**
     * The nodes whose replica of a shard matches another replica.
     *
     * @param digests by node: the applied index, a space and the digest of the data
     * @throws AssertionError if two replicas differ at the same index
     */
    static Set<Integer> equal(int shard, Map<Integer, String> digests) {
        Map<String, String> byIndex = new HashMap<>();
        Map<String, Integer> byData = new HashMap<>();
        Set<Integer> equal = new HashSet<>();
        digests.forEach((node, digest) -> {
            String[] words = digest.split(" ");
            if (!byIndex.computeIfAbsent(words[0], index -> words[1]).equals(words[1])) {
                throw new AssertionError("the nodes have different data in shard " + shard + ": " + digests);
            }
            Integer other = byData.putIfAbsent(words[1], node);
            if (other != null) {
                equal.addAll(List.of(node, other));
            }
        });
        return equal;
    }
}
