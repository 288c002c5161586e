package io.stave.crash.scale;

import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Steady reads and writes of random keys on all nodes in service. A failed request is retried on any node, and its wait
 * lasts until it succeeds.
 */
final class ScaleClients implements AutoCloseable {

    private static final int CLIENTS = 4;
    private static final int PAUSE_MILLIS = 20;

    /** A measurement ends when each client has completed this many more requests, which reach every shard. */
    private static final int FINAL_REQUESTS = 20;

    private final List<ScaleNode> nodes;
    private final int keys;
    private final ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
    private final List<Future<Long>> longestWaits = new ArrayList<>();
    private volatile boolean finishing;

    /** Starts the clients. The list of nodes may grow. */
    ScaleClients(List<ScaleNode> nodes, int keys) {
        this.nodes = nodes;
        this.keys = keys;
        for (int i = 0; i < CLIENTS; i++) {
            longestWaits.add(threads.submit(this::run));
        }
    }

    private long run() throws IOException, InterruptedException {
        Map<ScaleNode, ServerConnection> connections = new HashMap<>();
        Random random = ThreadLocalRandom.current();
        long longest = 0;
        try {
            for (int left = FINAL_REQUESTS; left > 0; left -= finishing ? 1 : 0) {
                String key = ScaleData.PREFIX + random.nextInt(keys);
                boolean writes = random.nextBoolean();
                long start = System.nanoTime();
                while (!send(nodes.get(random.nextInt(nodes.size())), key, writes, connections)) {
                    TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
                }
                longest = Math.max(longest, System.nanoTime() - start);
                TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            }
            return longest;
        } finally {
            for (ServerConnection connection : connections.values()) {
                connection.close();
            }
        }
    }

    private static boolean send(
            ScaleNode node, String key, boolean writes, Map<ScaleNode, ServerConnection> connections)
            throws IOException {
        if (!node.inService) {
            return false;
        }
        ServerConnection to = connections.get(node);
        try {
            if (to == null) {
                to = node.connect();
                connections.put(node, to);
                Response unused = to.call("INFO"); // as client libraries do
            }
            Response response =
                    to.call(writes ? to.put(key, new byte[ScaleData.VALUE_BYTES], Long.MAX_VALUE, false) : to.get(key));
            assertFalse(response.isNothing(), () -> key + " is missing on " + node.data);
            return response.isDone();
        } catch (IOException e) {
            if (to != null) {
                connections.remove(node).close();
            }
            return false;
        }
    }

    /** Ends the measurement and returns the longest wait. */
    Duration finish() throws Exception {
        finishing = true;
        long longest = 0;
        for (Future<Long> wait : longestWaits) {
            longest = Math.max(longest, wait.get(ScaleNode.TIMEOUT.toSeconds(), TimeUnit.SECONDS));
        }
        return Duration.ofNanos(longest);
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
