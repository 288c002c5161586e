package io.stave.server.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.lettuce.core.KeyValue;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import io.stave.Durability;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.http.grpc.GrpcClient;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.StartException;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.service.ServiceException;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisDataException;

/** Tests growing one server to two replicas and shrinking back to one, from the command line. */
@Tag("long")
class ClusterCommandTest {

    private static final HttpClient HTTP = HttpClient.newHttpClient();

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Terminal terminal =
            new Terminal(new PrintStream(out, true), System.err, Style.PLAIN, Style.PLAIN, false);

    @TempDir
    private Path directory;

    private String run(NodeCommand command, Path data, String... words) throws Exception {
        out.reset();
        new CommandLine(command).parseArgs(words);
        command.data = data;
        assertEquals(ExitCode.OK, command.call());
        return out.toString(StandardCharsets.UTF_8);
    }

    private static Server start(Path data, @Nullable String join) {
        return TestServer.in(data).durability(Durability.SYNC).join(join).start();
    }

    private static String find(String pattern, String text) {
        Matcher matcher = Pattern.compile(pattern).matcher(text);
        assertTrue(matcher.find(), text);
        return matcher.group(1);
    }

    private static HttpResponse<String> send(Server server, HttpRequest.Builder request, String path) throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + server.httpPort() + path);
        return HTTP.send(request.uri(uri).build(), BodyHandlers.ofString());
    }

    private static long put(Server server, String value) throws Exception {
        String response = send(server, HttpRequest.newBuilder().PUT(BodyPublishers.ofString(value)), "/kv/hello")
                .body();
        return Long.parseLong(find("\"version\":(\\d+)", response));
    }

    private static String get(Server server) throws Exception {
        return send(server, HttpRequest.newBuilder(), "/kv/hello").body();
    }

    private static void awaitReady(Server node) throws Exception {
        while (send(node, HttpRequest.newBuilder(), "/readyz").statusCode() != 200) {
            Thread.onSpinWait();
        }
    }

    private static void awaitRemoval(Server node) throws Exception {
        while (!send(node, HttpRequest.newBuilder(), "/readyz").body().contains("was removed")) {
            Thread.onSpinWait();
        }
    }

    /** Waits until there is exactly one follower and returns its address. */
    private String follower(Path data) throws Exception {
        String status = "";
        while (status.split(" follows ", -1).length != 2) { // nodes poll each other once per second
            status = run(new ClusterStatusCommand(terminal), data);
        }
        return find("(127.0.0.1:\\d+) +follows", status);
    }

    @Test
    void standaloneServerKeepsItsDataWhenConvertedToACluster() throws Exception {
        Path first = directory.resolve("first");
        Path second = directory.resolve("second");
        long version;
        try (Server standalone = start(first, null)) {
            version = put(standalone, "world");
        }
        String invitation = find(
                "--join (\\S+)",
                run(new ClusterCommand.Create(terminal), first, "--cluster-address=127.0.0.1:" + TourNode.freePort()));
        assertThrows(
                CommandException.class,
                () -> run(new ClusterCommand.Create(terminal), first),
                "a cluster can be created only once");
        try (Server firstNode = start(first, null)) {
            assertEquals("world", get(firstNode));
            try (Server other = start(second, invitation)) {
                awaitReady(other);
                assertEquals("world", get(other));
                assertTrue(put(other, "moon") > version, "versions must keep increasing");
                assertEquals("moon", get(firstNode));
                assertThrows(
                        CommandException.class, () -> run(new ClusterCommand.Remove(terminal), first, "10.0.0.9:1"));
                run(new ClusterCommand.Remove(terminal), first, follower(first));
            }
            assertEquals("moon", get(firstNode), "the remaining node should serve reads alone");
        }
    }

    @Test
    void replacedNodeLeavesAfterItsReplacementJoins() throws Exception {
        Path first = directory.resolve("first");
        String invitation = find(
                "--join (\\S+)",
                run(new ClusterCommand.Create(terminal), first, "--cluster-address=127.0.0.1:" + TourNode.freePort()));
        Path second = directory.resolve("second");
        try (Server firstNode = start(first, null)) {
            try (Server old = start(second, invitation)) {
                awaitReady(old);
                long version = put(old, "world");
                String replaced = follower(first);
                String inPlace = find("--join (\\S+)", run(new ClusterCommand.Replace(terminal), first, replaced));
                assertEquals("world", get(old), "the old node serves until it is replaced");
                try (Server next = start(directory.resolve("third"), inPlace)) {
                    awaitReady(next);
                    awaitRemoval(old);
                    assertEquals("world", get(next));
                    assertNotEquals(replaced, follower(first));
                    assertTrue(put(firstNode, "moon") > version);
                }
                HttpRequest.Builder read = HttpRequest.newBuilder().header("X-Consistency-Level", "one");
                assertEquals(
                        503, send(old, read, "/kv/hello").statusCode(), "a removed node must not serve stale data");
                assertThrows(CommandException.class, () -> run(new ClusterStatusCommand(terminal), second));
            }
            assertThrows(ServiceException.class, () -> start(second, null));
        }
    }

    /** It does not know yet that the cluster has tokens. */
    @Test
    void nodeRestartedWhileJoiningRejectsUnauthenticatedClients() throws Exception {
        Path first = directory.resolve("first");
        Path second = directory.resolve("second");
        String invitation = find(
                "--join (\\S+)",
                run(new ClusterCommand.Create(terminal), first, "--cluster-address=127.0.0.1:" + TourNode.freePort()));
        String token = new AccessControl(first).create(new Grant("shop", Right.READ, null));
        try (Server firstNode = start(first, null)) {
            start(second, invitation).close();
            try (Server other = start(second, null)) {
                int status =
                        send(other, HttpRequest.newBuilder(), "/api/v1/live").statusCode();
                assertTrue(status == 503 || status == 401, "status " + status);
                HttpRequest.Builder known = HttpRequest.newBuilder().header("Authorization", "Bearer " + token);
                while (send(other, known, "/api/v1/live").statusCode() != 200) {
                    Thread.onSpinWait();
                }
                assertEquals(
                        401,
                        send(firstNode, HttpRequest.newBuilder(), "/api/v1/live")
                                .statusCode());
            }
        }
    }

    @Test
    void joinAndCreateRejectInvalidDirectoriesAndAddresses() throws Exception {
        start(directory, null).close();
        StartException error = assertThrows(StartException.class, () -> start(directory, "127.0.0.1:1/x"));
        assertTrue(error.getMessage().contains("empty --data"), error.getMessage());
        String secret = "/" + "x".repeat(48);
        for (String invitation :
                List.of("no invitation", "127.0.0.1:1", "127.0.0.1:70000" + secret, "a b:1" + secret)) {
            assertThrows(StartException.class, () -> start(directory.resolve("other"), invitation), invitation);
        }
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            String port = "127.0.0.1:" + taken.getLocalPort();
            for (String address : List.of("127.0.0.1", "127.0.0.1:70000", "0.0.0.0:7380", port)) {
                assertThrows(
                        CommandException.class,
                        () -> run(
                                new ClusterCommand.Create(terminal),
                                directory.resolve("other"),
                                "--cluster-address=" + address),
                        address);
            }
        }
        assertThrows(NoSuchFileException.class, () -> run(new ClusterCommand.Add(terminal), directory));
        assertTrue(Files.exists(directory.resolve("store")));
    }

    /** One of two nodes is up. It keeps the writes until the other returns. */
    @Test
    void isolatedNodeAcceptsUnconditionalWritesAtConsistencyOne() throws Exception {
        Path first = directory.resolve("first");
        String invitation = find(
                "--join (\\S+)",
                run(new ClusterCommand.Create(terminal), first, "--cluster-address=127.0.0.1:" + TourNode.freePort()));
        HttpRequest.Builder put =
                HttpRequest.newBuilder().header("X-Consistency-Level", "one").PUT(BodyPublishers.ofString("late"));
        try (Server firstNode = start(first, null)) {
            Path second = directory.resolve("second");
            try (Server other = start(second, invitation)) {
                awaitReady(other);
            }
            HttpResponse<String> response = send(firstNode, put, "/kv/hello");
            assertEquals(202, response.statusCode());
            assertEquals("{\"key\":\"hello\",\"handed_off\":true,\"replicas\":1}\n", response.body());
            assertEquals(202, send(firstNode, put.DELETE(), "/kv/gone").statusCode());
            assertQuorumRequestsFail(firstNode);
            String status = run(new ClusterStatusCommand(terminal), first);
            assertTrue(status.contains("keeps 2 writes until"), status);
            try (Server other = start(second, null)) {
                while (!get(other).equals("late")) {
                    Thread.onSpinWait();
                }
            }
            assertTrue(run(new HandOffsCommand(terminal), first).contains("No write arrived too late"));
        }
    }

    private static void assertQuorumRequestsFail(Server standalone) throws Exception {
        HttpResponse<String> response =
                send(standalone, HttpRequest.newBuilder().PUT(BodyPublishers.ofString("sure")), "/kv/hello");
        assertEquals(503, response.statusCode());
        assertTrue(response.body().contains("\"UNAVAILABLE\""), response.body());
        assertTrue(response.body().contains("nothing was written"), response.body());
        assertEquals(
                503, send(standalone, HttpRequest.newBuilder(), "/kv/hello").statusCode());
        try (GrpcClient client = new GrpcClient(standalone.httpPort())) {
            PutRequest put = PutRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8("hello"))
                    .build();
            StatusRuntimeException error = assertThrows(
                    StatusRuntimeException.class, () -> client.call("Put", put, PutResponse.getDefaultInstance()));
            assertEquals(Code.UNAVAILABLE, error.getStatus().getCode(), error.toString());
        }
        try (Jedis client = new Jedis("127.0.0.1", standalone.redisPort(), 60_000)) {
            String error = assertThrows(JedisDataException.class, () -> client.set("hello", "sure"))
                    .getMessage();
            assertTrue(error.startsWith("LOADING ") && error.contains("nothing was written"), error);
        }
    }

    /** Redis Cluster clients learn the leader of each slot, and multi-key commands work within a slot. */
    @Test
    void redisClusterClientsDiscoverTheShards() throws Exception {
        Path data = directory.resolve("node");
        String unused =
                run(new ClusterCommand.Create(terminal), data, "--cluster-address=127.0.0.1:" + TourNode.freePort());
        try (Server server = start(data, null)) {
            String output = run(new ClusterCommand.Shards(terminal), data, "2");
            assertTrue(output.contains("is in 2 shards"), output);
            assertTrue(run(new ClusterStatusCommand(terminal), data).contains("8192-16383"));
            try (var jedis = redis.clients.jedis.RedisClusterClient.builder()
                    .nodes(Set.of(new HostAndPort("127.0.0.1", server.redisPort())))
                    .clientConfig(DefaultJedisClientConfig.builder()
                            .timeoutMillis(60_000)
                            .build())
                    .build()) {
                for (int i = 0; i < 100; i++) {
                    assertEquals("OK", jedis.set("key" + i, "value" + i));
                    assertEquals("value" + i, jedis.get("key" + i));
                }
                assertEquals("OK", jedis.mset("{a}1", "x", "{a}2", "y"));
            }
            RedisClusterClient client = RedisClusterClient.create("redis://127.0.0.1:" + server.redisPort());
            try (StatefulRedisClusterConnection<String, String> lettuce = client.connect()) {
                assertEquals("value7", lettuce.sync().get("key7"));
                assertEquals(
                        List.of("x", "y"),
                        lettuce.sync().mget("{a}1", "{a}2").stream()
                                .map(KeyValue::getValue)
                                .toList());
                // This client splits the command across shards itself.
                assertEquals(2L, lettuce.sync().del("key1", "key2"));
            } finally {
                client.shutdown();
            }
        }
    }
}
