package io.stave.server.lifecycle;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Durability;
import io.stave.server.access.AccessControl;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that both protocols pass the client's consistency level to the service. */
class ConsistencyLevelsTest {

    /** The calls that the service received, such as {@code get ONE}. */
    private static final BlockingQueue<String> CALLS = new LinkedBlockingQueue<>();

    private static final String LEVEL = "X-Consistency-Level";

    @TempDir
    private static Path directory;

    private static StandaloneService store;
    private static FrontEnds server;

    @BeforeAll
    static void start() throws IOException {
        store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of());
        KeyValueService cluster = (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(),
                new Class<?>[] {KeyValueService.class},
                ConsistencyLevelsTest::intercept);
        server = new FrontEnds(cluster, new AccessControl(directory));
    }

    private static Object intercept(Object proxy, java.lang.reflect.Method method, Object[] arguments)
            throws Throwable {
        if (method.getName().equals("replicas") && method.getReturnType() == CompletableFuture.class) {
            CALLS.add("replicas " + Arrays.toString(arguments));
            return CompletableFuture.completedFuture(3);
        }
        boolean isRequest = method.getReturnType() == CompletableFuture.class && arguments != null;
        if (isRequest && arguments[arguments.length - 1] instanceof Consistency level) {
            CALLS.add(method.getName() + " " + level);
        }
        return method.invoke(store, arguments);
    }

    @AfterAll
    static void stop() {
        server.close();
        store.close();
    }

    @BeforeEach
    void clearCalls() {
        CALLS.clear();
    }

    private static void assertCalls(String... wanted) {
        assertEquals(List.of(wanted), List.copyOf(CALLS));
        CALLS.clear();
    }

    @Test
    void httpHeaderSetsTheConsistencyLevel() {
        for (Consistency level : Consistency.values()) {
            String name = level.name().toLowerCase(java.util.Locale.ROOT);
            assertEquals(200, server.http("PUT", "/kv/a", "1", LEVEL, name).statusCode());
            assertCalls("execute " + level);
            assertEquals(200, server.http("GET", "/kv/a", "", LEVEL, name).statusCode());
            assertCalls("get " + level);
            assertEquals(
                    200, server.http("GET", "/api/v1/keys", "", LEVEL, name).statusCode());
            assertCalls("list " + level);
            String batch = "[{\"op\":\"put\",\"key\":\"a\",\"value\":\"1\"}]";
            assertEquals(
                    200,
                    server.http("POST", "/api/v1/batch", batch, LEVEL, name).statusCode());
            assertCalls("execute " + level);
            assertEquals(200, server.http("DELETE", "/kv/a", "", LEVEL, name).statusCode());
            assertCalls("execute " + level);
        }
        assertEquals(200, server.http("PUT", "/kv/a", "1").statusCode());
        assertCalls("execute QUORUM");
        assertEquals(400, server.http("PUT", "/kv/a", "1", LEVEL, "two").statusCode());
        assertCalls();
    }

    @Test
    void readonlyAndReadwriteCommandsSwitchTheReadConsistency() throws IOException {
        server.redis("GET none", "READONLY", "GET none", "DBSIZE", "READWRITE", "GET none");
        assertCalls("get QUORUM", "get ONE", "count ONE", "get QUORUM");
        server.redis("GET none");
        assertCalls("get QUORUM");
    }

    @Test
    void waitCommandReturnsTheNumberOfAcknowledgingReplicas() throws IOException {
        assertEquals(List.of("+OK", ":2"), server.redis("SET a 1", "WAIT 5 70"));
        assertEquals("replicas [6, 70]", List.copyOf(CALLS).get(1));
    }
}
