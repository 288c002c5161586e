package io.stave.server.redis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.RedisClient;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Response;
import redis.clients.jedis.params.SetParams;

/** Tests the common Java Redis clients, unmodified. */
class RedisClientsTest {

    @TempDir
    static Path directory;

    private static Server server;

    @BeforeAll
    static void start() {
        server = TestServer.in(directory).maxConnections(1_000).start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @Test
    void jedisCanRunCommandsPipelinesAndTransactions() {
        try (var jedis = redis.clients.jedis.RedisClient.builder()
                .hostAndPort(new HostAndPort("127.0.0.1", server.redisPort()))
                .clientConfig(
                        DefaultJedisClientConfig.builder().timeoutMillis(60_000).build())
                .build()) {
            assertEquals("OK", jedis.set("jedis", "1", SetParams.setParams().ex(100)));
            assertEquals(2, jedis.incr("jedis"));
            assertTrue(jedis.ttl("jedis") > 0);
            assertEquals("2", jedis.get("jedis"));
            assertEquals(List.of("jedis"), jedis.scan("0").getResult());
            try (Pipeline pipeline = jedis.pipelined()) {
                Response<Long> sum = pipeline.incrBy("jedis", 5);
                Response<String> value = pipeline.get("jedis");
                pipeline.sync();
                assertEquals(7, sum.get());
                assertEquals("7", value.get());
            }
            try (AbstractTransaction transaction = jedis.multi()) {
                transaction.set("jedis", "a");
                transaction.append("jedis", "b");
                assertEquals(List.of("OK", 2L), transaction.exec());
            }
            assertEquals(1, jedis.del("jedis"));
        }
    }

    @Test
    void lettuceCanRunCommandsAndTransactions() {
        RedisClient client = RedisClient.create("redis://127.0.0.1:" + server.redisPort());
        try (StatefulRedisConnection<String, String> connection = client.connect()) {
            RedisCommands<String, String> commands = connection.sync();
            assertEquals("OK", commands.set("lettuce", "1"));
            assertEquals(2, commands.incr("lettuce"));
            assertEquals("2", commands.getdel("lettuce"));
            assertEquals("OK", commands.multi());
            assertEquals(null, commands.incr("lettuce"));
            assertEquals(List.of(1L), commands.exec().stream().toList());
            assertEquals(1, commands.del("lettuce"));
            assertEquals(
                    "standalone",
                    commands.info("server").split("redis_mode:")[1].split("\r\n")[0]);
        } finally {
            client.shutdown();
        }
    }
}
