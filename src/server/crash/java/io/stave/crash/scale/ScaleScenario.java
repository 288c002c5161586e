package io.stave.crash.scale;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.runner.Scratch;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.node.NodeDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

/** Takes a server or a cluster of one size through its maintenance events, and records the longest wait in each. */
final class ScaleScenario implements AutoCloseable {

    /** From the start of the servers to the mass expiry. */
    private static final long EXPIRY_DELAY_MILLIS = 40_000;

    private final Path directory;
    private final int keys;
    private final List<ScaleNode> nodes = new CopyOnWriteArrayList<>();
    private final Map<String, Duration> waits = new LinkedHashMap<>();

    private interface Event {
        void run() throws Exception;
    }

    ScaleScenario(Path directory, int keys) {
        this.directory = directory;
        this.keys = keys;
    }

    Map<String, Duration> runServer() throws Exception {
        ScaleNode server = addNode();
        Path store = server.data.resolve("store");
        long start = System.currentTimeMillis();
        ScaleData.create(store, keys);
        long now = System.currentTimeMillis();
        addExpiringKeys(store, now + (now - start)); // Adding them takes less time than the first load.
        measureExpiry();
        measureRestarts();
        measure("backup", this::backUp);
        return waits;
    }

    Map<String, Duration> runCluster() throws Exception {
        createCluster();
        // Log time stands still while all nodes are down.
        for (ScaleNode node : nodes) {
            node.stop();
        }
        long logTime = ScaleData.logTime(replica(nodes.get(1)));
        nodes.forEach(node -> addExpiringKeys(replica(node), logTime));
        measureExpiry();
        measure("replacement", this::replaceNode);
        measure("backup", this::backUp);
        // Late, because every shard holds all the data until its cleanup, which would triple the copying.
        measure("split", () -> nodes.get(0).run("cluster", "shards", "2"));
        measureRestarts();
        return waits;
    }

    private void createCluster() throws Exception {
        ScaleNode first = addNode();
        ScaleData.create(first.data.resolve("store"), keys);
        String invitation = ClusterBootstrap.create(first.data, first.address);
        first.start();
        first.awaitReady();
        measure("join", () -> {
            addNode().join(invitation);
            addNode().join(invitation);
        });
    }

    private ScaleNode addNode() {
        ScaleNode node = new ScaleNode(directory.resolve("node" + nodes.size()));
        nodes.add(node);
        return node;
    }

    private static Path replica(ScaleNode node) {
        return ReplicaStateMachine.data(NodeDirectory.of(node.data));
    }

    private void addExpiringKeys(Path store, long startTime) {
        ScaleData.add(store, "expiring", keys / 2, startTime + EXPIRY_DELAY_MILLIS);
    }

    private void measureExpiry() throws Exception {
        for (ScaleNode node : nodes) {
            node.start();
        }
        for (ScaleNode node : nodes) {
            node.awaitReady();
        }
        long swept = keys + keys / 20;
        assertFalse(nodes.get(0).call("GET expiring0").isNothing(), "the keys expired before the servers were ready");
        measure("mass expiry", () -> {
            for (ScaleNode node : nodes) {
                assertTrue(node.call("DBSIZE").isDone()); // waits for the keydir; until then, keys() is an estimate
                node.await("the sweep", () -> node.keys() <= swept);
            }
        });
    }

    private void measureRestarts() throws Exception {
        measure("restart", () -> {
            for (ScaleNode node : nodes.stream().filter(node -> node.inService).toList()) {
                node.stop();
                node.start();
                node.awaitReady();
            }
        });
    }

    private void replaceNode() throws Exception {
        ScaleNode old = nodes.get(2);
        old.stop();
        Scratch.deleteAll(old.data);
        try (ClusterClient cluster = new ClusterClient(nodes.get(0).data)) {
            addNode().join(cluster.inviteReplacement(old.address));
            nodes.get(0).await("the removal of the old node", () -> cluster.hasLeft(old.address));
        }
    }

    private void backUp() throws Exception {
        nodes.get(0).run("backup", "create", directory.resolve("backups").toString());
    }

    private void measure(String name, Event event) throws Exception {
        long start = System.nanoTime();
        try (ScaleClients clients = new ScaleClients(nodes, keys)) {
            event.run();
            waits.put(name, clients.finish());
        }
        System.out.printf(
                "%-7s %,11d keys  %-11s  took %4d s  longest wait %,6d ms%n",
                nodes.size() == 1 ? "server" : "cluster",
                keys,
                name,
                TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start),
                waits.get(name).toMillis());
    }

    @Override
    public void close() throws IOException {
        for (ScaleNode node : nodes) {
            node.close();
        }
    }
}
