package io.stave.server.redis;

import static io.stave.server.cluster.TestNodes.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.NetworkTest;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests Redis commands that involve other nodes than the one that receives them. */
@Timeout(600)
class RedisClusterTest {

    private static final int NODES = 2;
    private static final List<Server> SERVERS = new ArrayList<>();

    @TempDir
    private static Path directory;

    @BeforeAll
    static void start() throws Exception {
        String invitation = ClusterBootstrap.create(directory.resolve("0"), "127.0.0.1:" + NetworkTest.freePort());
        for (int i = 0; i < NODES; i++) {
            int node = i;
            SERVERS.add(TestServer.in(directory.resolve(String.valueOf(node)))
                    .durability(Durability.SYNC)
                    .join(node == 0 ? null : invitation)
                    .start());
            until(() -> call(node, "HSET", "ready", node, 1).startsWith(":"));
        }
    }

    @AfterAll
    static void stop() {
        SERVERS.forEach(Server::close);
    }

    private static RawClient connect(int node) throws IOException {
        return new RawClient(SERVERS.get(node).redisPort());
    }

    private static String call(int node, Object... words) {
        try (RawClient client = connect(node)) {
            return client.call(words);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void pubsubIntrospectionCountsSubscribersAcrossTheCluster() throws Exception {
        try (RawClient first = connect(0);
                RawClient second = connect(1);
                RawClient ofClusterClient = connect(1)) {
            first.call("SUBSCRIBE", "both");
            second.call("SUBSCRIBE", "both");
            first.call("PSUBSCRIBE", "same*");
            second.call("PSUBSCRIBE", "same*");
            second.call("PSUBSCRIBE", "other*");
            second.call("SSUBSCRIBE", "sharded");
            ofClusterClient.call("CLIENT", "SETNAME", "ioredis-cluster(subscriber)");
            ofClusterClient.call("SUBSCRIBE", "summed");
            for (int i = 0; i < NODES; i++) {
                int node = i;
                until(() -> call(node, "PUBSUB", "NUMSUB", "both").equals("[both, :2]"));
                assertEquals("[both, :2, both, :2, x, :0]", call(node, "PUBSUB", "NUMSUB", "both", "both", "x"));
                assertEquals("[both]", call(node, "PUBSUB", "CHANNELS", "b*"));
                assertEquals(":2", call(node, "PUBSUB", "NUMPAT"));
                assertEquals("[sharded, :1]", call(node, "PUBSUB", "SHARDNUMSUB", "sharded"));
                assertEquals("[summed, :" + node + "]", call(node, "PUBSUB", "NUMSUB", "summed"));
            }
        }
    }

    @Test
    void everyNodeAcceptsALargeTransactionWithAScript() throws IOException {
        for (int node = 0; node < NODES; node++) {
            String key = "hash" + node;
            try (RawClient client = connect(node)) {
                client.call("MULTI");
                for (int i = 0; i < 1_000; i++) {
                    client.call("HSET", key, i, "v".repeat(200));
                }
                client.call("EVAL", "return redis.call('hlen', KEYS[1])", 1, key);
                String reply = client.call("EXEC");
                assertTrue(reply.endsWith(":1, :1000]"), reply);
            }
            assertEquals(":1000", call(NODES - 1 - node, "HLEN", key));
        }
    }
}
