package io.stave.server.redis.channels;

import static io.stave.server.cluster.TestNodes.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.NetworkTest;
import io.stave.server.cluster.TestNodes;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.redis.RawClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests keyspace notifications in a cluster, whichever node leads a key's shard. */
@Tag("long")
@Timeout(600)
class ClusterKeyEventsTest {

    /** Enough to cover every shard. */
    private static final int KEYS = 6;

    private static final int POLLS_BETWEEN_WRITES = 200;

    private final List<Server> servers = new ArrayList<>();

    @AfterEach
    void stop() {
        servers.forEach(Server::close);
    }

    private String call(int node, Object... words) {
        try (RawClient client = new RawClient(servers.get(node).redisPort())) {
            return client.call(words);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void keyspaceEventsEnabledOnOneNodeApplyToAllNodesAndShards(@TempDir Path directory) throws Exception {
        String invitation = ClusterBootstrap.create(directory.resolve("0"), "127.0.0.1:" + NetworkTest.freePort());
        for (int i = 0; i < 2; i++) {
            int node = i;
            servers.add(TestServer.in(directory.resolve(String.valueOf(node)))
                    .durability(Durability.SYNC)
                    .join(node == 0 ? null : invitation)
                    .start());
            until(() -> call(node, "SET", "ready", node).equals("+OK"));
        }
        try (ClusterClient client = new ClusterClient(directory.resolve("0"))) {
            TestNodes.retryUntilAccepted(() -> client.split(2));
        }
        until(() -> call(0, "CLUSTER", "INFO").contains("cluster_size:2"));
        assertEquals("+OK", call(0, "CONFIG", "SET", "notify-keyspace-events", "E$x"));
        until(() -> call(1, "CONFIG", "GET", "notify-keyspace-events").equals("[notify-keyspace-events, $xE]"));
        for (Server server : servers) {
            try (RawClient subscriber = new RawClient(server.redisPort())) {
                assertEquals("[psubscribe, *, :1]", subscriber.call("PSUBSCRIBE", "*"));
                for (int key = 0; key < KEYS; key++) {
                    awaitEvents(subscriber, "key" + key);
                }
            }
        }
        assertFlushPublishesNoDeletes();
    }

    /** A shard's events arrive in order, so one from the flush would precede the expiry that follows it. */
    private void assertFlushPublishesNoDeletes() throws IOException {
        assertEquals("+OK", call(0, "CONFIG", "SET", "notify-keyspace-events", "E$xg"));
        until(() -> call(1, "CONFIG", "GET", "notify-keyspace-events").contains("g$"));
        try (RawClient deletes = new RawClient(servers.get(0).redisPort());
                RawClient subscriber = new RawClient(servers.get(0).redisPort())) {
            assertTrue(deletes.call("SUBSCRIBE", "__keyevent@0__:del").startsWith("[subscribe"));
            assertEquals("[psubscribe, *, :1]", subscriber.call("PSUBSCRIBE", "*"));
            for (int key = 0; key < KEYS; key++) {
                assertEquals("+OK", call(0, "SET", "key" + key, 1));
            }
            assertEquals("+OK", call(0, "FLUSHDB"));
            assertEquals(":0", call(0, "DBSIZE"));
            for (int key = 0; key < KEYS; key++) {
                awaitEvents(subscriber, "key" + key);
            }
            String reply = deletes.call("PING");
            assertTrue(reply.startsWith("[pong"), reply);
        }
    }

    /** Rewrites the key periodically, because a notification may be lost in a leader change. */
    private void awaitEvents(RawClient subscriber, String key) {
        AtomicInteger polls = new AtomicInteger();
        Set<String> missing = new HashSet<>();
        List.of("set", "expired")
                .forEach(event -> missing.add("[pmessage, *, __keyevent@0__:" + event + ", " + key + "]"));
        until(() -> {
            try {
                if (polls.getAndIncrement() % POLLS_BETWEEN_WRITES == 0) {
                    String unused = call(0, "SET", key, 1, "PX", 1);
                }
                for (String received = subscriber.call("PING");
                        !received.startsWith("[pong");
                        received = subscriber.read()) {
                    missing.remove(received);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return missing.isEmpty();
        });
    }
}
