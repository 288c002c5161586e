package io.stave.server.lifecycle;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that each request requires the correct right, and that no token allows more than it grants. */
class RightsTest {

    /** All commands that modify keys, with their minimal arguments. */
    private static final List<String> CHANGES = List.of(
            "SET a 2",
            "SETNX b 2",
            "SETEX a 9 2",
            "PSETEX a 9000 2",
            "GETSET a 2",
            "GETDEL a",
            "GETEX a PERSIST",
            "MSET a 2",
            "MSETNX b 2",
            "SETRANGE a 0 2",
            "APPEND a 2",
            "INCR a",
            "DECR a",
            "INCRBY a 1",
            "DECRBY a 1",
            "INCRBYFLOAT a 1",
            "DEL a",
            "UNLINK a",
            "RENAME a b",
            "RENAMENX a b",
            "MOVE a 1",
            "COPY a b",
            "PERSIST a",
            "EXPIRE a 9",
            "PEXPIRE a 9000",
            "EXPIREAT a 99999999999",
            "PEXPIREAT a 99999999999999",
            "FLUSHDB",
            "FLUSHALL");

    /** All commands that reveal information about keys. */
    private static final List<String> READS = List.of(
            "GET a",
            "MGET a",
            "GETRANGE a 0 1",
            "SUBSTR a 0 1",
            "STRLEN a",
            "EXISTS a",
            "TOUCH a",
            "TYPE a",
            "TTL a",
            "PTTL a",
            "EXPIRETIME a",
            "PEXPIRETIME a",
            "OBJECT ENCODING a",
            "MEMORY USAGE a",
            "KEYS *",
            "SCAN 0",
            "RANDOMKEY",
            "DBSIZE",
            "WATCH a");

    @TempDir
    private static Path directory;

    private static AccessControl access;
    private static StandaloneService store;
    private static FrontEnds server;
    private static String reader;
    private static String writer;
    private static String shop;

    @BeforeAll
    static void start() throws IOException {
        access = new AccessControl(directory);
        reader = access.create(new Grant("reader", Right.READ, null));
        writer = access.create(new Grant("writer", Right.WRITE, null));
        shop = access.create(new Grant("shop", Right.ADMIN, Namespace.of("shop")));
        store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of());
        server = new FrontEnds(store, access);
        assertEquals(List.of("+OK", "+OK"), server.redis("AUTH " + writer, "SET a 1"));
    }

    @AfterAll
    static void stop() {
        server.close();
        store.close();
    }

    private static String redis(String token, String... commands) throws IOException {
        String[] all = new String[commands.length + 1];
        all[0] = "AUTH " + token;
        System.arraycopy(commands, 0, all, 1, commands.length);
        List<String> replies = server.redis(all);
        assertEquals("+OK", replies.get(0));
        return replies.get(replies.size() - 1);
    }

    private static int http(String token, String method, String path, String body) {
        return server.http(method, path, body, "Authorization", "Bearer " + token)
                .statusCode();
    }

    @Test
    void readTokenCannotWrite() throws IOException {
        for (String command : CHANGES) {
            String reply = redis(reader, command);
            assertTrue(reply.startsWith("-NOPERM "), command + ": " + reply);
        }
        String batch = "[{\"op\":\"delete\",\"key\":\"a\"}]";
        assertEquals(403, http(reader, "PUT", "/kv/a", "2"));
        assertEquals(403, http(reader, "DELETE", "/kv/a", ""));
        assertEquals(403, http(reader, "POST", "/api/v1/batch", batch));
        assertEquals(403, http(reader, "POST", "/api/v1/batch?atomic=false", batch));
        assertEquals(200, http(reader, "GET", "/kv/a", ""));
    }

    /** The list of slow requests includes the client's address. */
    @Test
    void readTokenCannotSeeOtherClients() {
        HttpResponse<String> metrics = server.http("GET", "/api/v1/live", "", "Authorization", "Bearer " + reader);
        assertEquals(200, metrics.statusCode());
        assertFalse(metrics.body().contains("slow_requests"), metrics.body());
    }

    @Test
    void writeTokenCannotFlushOrListClients() throws IOException {
        for (String command : List.of("FLUSHDB", "FLUSHALL", "CLIENT LIST")) {
            String reply = redis(writer, command);
            assertTrue(reply.startsWith("-NOPERM "), command + ": " + reply);
        }
        assertEquals(403, http(writer, "POST", "/api/v1/checkpoint", ""));
    }

    @Test
    void namespaceTokenIsRejectedInOtherNamespaces() throws IOException {
        for (String command : CHANGES) {
            String reply = redis(shop, "SELECT 0", command);
            assertTrue(reply.startsWith("-NOPERM "), command + ": " + reply);
        }
        for (String command : READS) {
            String reply = redis(shop, "SELECT 0", command);
            assertTrue(reply.startsWith("-NOPERM "), command + ": " + reply);
        }
        for (String command : List.of("MOVE a 0", "COPY a b DB 0")) {
            String reply = redis(shop, "SET a 1", command);
            assertTrue(reply.startsWith("-NOPERM "), command + ": " + reply);
        }
        assertEquals(403, http(shop, "GET", "/kv/a", ""));
        assertEquals(403, http(shop, "GET", "/api/v1/keys", ""));
        for (String metrics : List.of("/api/v1/status", "/api/v1/live", "/metrics")) {
            assertEquals(403, http(shop, "GET", metrics, ""), metrics);
        }
        assertEquals(403, http(shop, "POST", "/api/v1/checkpoint", ""));
        assertEquals(200, http(shop, "GET", "/api/v1/keys?namespace=shop", ""));
    }

    /** Applications pool connections and reset them between uses. */
    @Test
    void resetCommandClearsAuthentication() throws IOException {
        assertTrue(redis(writer, "RESET", "GET a").startsWith("-NOAUTH "));
    }

    @Test
    void unauthenticatedRequestsAreRejectedOnBothProtocols() throws IOException {
        for (List<String> commands : List.of(CHANGES, READS, List.of("INFO", "CLIENT LIST", "MULTI", "COMMAND"))) {
            for (String command : commands) {
                String reply = server.redis(command).get(0);
                assertTrue(reply.startsWith("-NOAUTH "), command + ": " + reply);
            }
        }
        for (String path :
                List.of("/kv/a", "/api/v1/keys", "/api/v1/namespaces", "/api/v1/status", "/api/v1/live", "/metrics")) {
            assertEquals(401, server.http("GET", path, "").statusCode(), path);
        }
    }
}
