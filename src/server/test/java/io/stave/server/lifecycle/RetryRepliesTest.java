package io.stave.server.lifecycle;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.access.AccessControl;
import io.stave.server.admission.RateLimits;
import io.stave.server.redis.RawClient;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command;
import io.stave.server.service.HashCommand;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a reply which invites a retry has changed nothing, with a service that rejects the key "bad". */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RetryRepliesTest {

    private static final ServiceException BUSY = new ServiceException(Reason.BUSY, "busy");
    private static final ServiceException UNAVAILABLE = new ServiceException(Reason.UNAVAILABLE, "no leader");
    private static final String DEBIT = "redis.call('decrby', 'balance', 10); ";

    /** The errors for the next transactions with the key "bad". */
    private final Queue<ServiceException> refusals = new ConcurrentLinkedQueue<>();

    private final Queue<String> executedKeys = new ConcurrentLinkedQueue<>();
    private volatile boolean sharded;
    private StandaloneService store;
    private FrontEnds server;
    private RawClient client;

    @BeforeAll
    void start(@TempDir Path path) throws IOException {
        store = StandaloneService.open(path.resolve("store"), Durability.OS, Map.of(Namespace.DEFAULT, 1_000L));
        server = new FrontEnds(proxy(KeyValueService.class, this::serve), new AccessControl(path));
        client = new RawClient(server.redisPort());
    }

    @AfterAll
    void stop() throws IOException {
        client.close();
        server.close();
        store.close();
    }

    @BeforeEach
    void reset() throws IOException {
        sharded = false;
        refusals.clear();
        client.assertReplies("FLUSHALL => +OK\nSET balance 100 => +OK");
        executedKeys.clear();
    }

    private <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static Object invoke(Object target, Method method, Object[] arguments) throws Throwable {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private Object serve(Object proxy, Method method, Object[] arguments) throws Throwable {
        try {
            switch (method.getName()) {
                case "serve" -> {
                    Procedure scripts = (Procedure) arguments[0];
                    store.serve((request, data) -> scripts.run(request, refusing(data)));
                    return null;
                }
                case "isSharded" -> {
                    return sharded;
                }
                case "shard" -> {
                    return sharded && name((NamespacedKey) arguments[0]).equals("bad") ? 1 : 0;
                }
                case "executeEach", "executeTogether" -> {
                    return InvocationHandler.invokeDefault(proxy, method, arguments);
                }
                case "execute" -> check(((ServiceTransaction) arguments[0]).commands());
                case "clear" -> refuseIf(((Namespace) arguments[0]).name().equals("bad"));
                default -> {}
            }
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
        return invoke(store, method, arguments);
    }

    private Procedure.Data refusing(Procedure.Data data) {
        return proxy(Procedure.Data.class, (proxy, method, arguments) -> {
            if (method.getName().equals("execute")) {
                check((List<?>) arguments[0]);
            }
            return invoke(data, method, arguments);
        });
    }

    private static String name(NamespacedKey key) {
        return new String(key.bytes(), US_ASCII);
    }

    private void check(List<?> commands) {
        List<String> keys = commands.stream()
                .map(command -> name(((Command) command).key()))
                .toList();
        refuseIf(keys.contains("bad"));
        executedKeys.addAll(keys);
    }

    private void refuseIf(boolean isBad) {
        ServiceException refusal = isBad ? refusals.poll() : null;
        if (refusal != null) {
            throw refusal;
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "redis.call('set', 'bad', 1)",
                "return redis.pcall('set', 'bad', 1)",
                "redis.pcall('set', 'bad', 1)",
                "pcall(redis.call, 'set', 'bad', 1)",
                "coroutine.resume(coroutine.create(function() redis.call('set', 'bad', 1) end))"
            })
    void scriptWithATransientFailureWritesNothing(String write) throws IOException {
        refusals.addAll(List.of(BUSY, UNAVAILABLE, BUSY));
        assertEquals("-TRYAGAIN busy", client.call("EVAL", DEBIT + write, 0));
        assertEquals("-LOADING no leader", client.call("EVAL", DEBIT + write, 0));
        client.assertReplies("MULTI => +OK\nDECR balance => +QUEUED");
        assertEquals("+QUEUED", client.call("EVAL", DEBIT + write, 0));
        client.assertReplies("EXEC => -TRYAGAIN busy\nGET balance => 100");
    }

    @Test
    void scriptThatPassesOnAQuotaErrorWritesNothing() throws IOException {
        String write = "('set', 'large', string.rep('x', 1000))";
        for (String call : List.of("redis.call", "return redis.pcall")) {
            assertTrue(client.call("EVAL", DEBIT + call + write, 0).startsWith("-OOM "));
            assertEquals("100", client.call("GET", "balance"));
        }
        assertEquals(":1", client.call("EVAL", DEBIT + "redis.pcall" + write + "; return 1", 0));
        assertEquals("90", client.call("GET", "balance"));
    }

    @Test
    void refusedWriteFailsNoOtherCommandOfItsPipeline() throws IOException {
        for (ServiceException refusal : List.of(BUSY, HashCommand.unsupported())) {
            refusals.clear();
            refusals.addAll(List.of(refusal, refusal));
            List<String> replies = server.redis("SET a 1", "SET bad 1", "INCR a", "STRLEN a");
            assertTrue(replies.get(1).endsWith(refusal.getMessage()), replies.toString());
            assertEquals(List.of("+OK", replies.get(1), ":2", ":1"), replies);
        }
    }

    /** Sends commands in one piece, and returns the first word of each reply. */
    private String pipeline(String... commands) throws IOException {
        client.send(RawClient.ascii(String.join("\r\n", commands) + "\r\n"));
        List<String> replies = new ArrayList<>();
        while (replies.size() < commands.length) {
            replies.add(client.read().split(" ", -1)[0]);
        }
        return String.join(" ", replies);
    }

    @ParameterizedTest
    @ValueSource(strings = {"SET bad 1", "MGET bad", "EVAL \"redis.call('set', 'bad', 1)\" 0"})
    void refusalOfTheFirstCommandRefusesTheWritesBehindIt(String first) throws IOException {
        String script = "EVAL \"return redis.call('incr', 'balance')\" 0";
        for (List<String> rest : List.of(List.of("INCR balance", script), List.of(script, "INCR balance"))) {
            refusals.addAll(List.of(BUSY, BUSY));
            assertEquals("-TRYAGAIN -TRYAGAIN -TRYAGAIN 100", pipeline(first, rest.get(0), rest.get(1), "GET balance"));
            refusals.clear();
            assertTrue(pipeline(first, rest.get(0), rest.get(1)).endsWith(" :101 :102"));
            client.assertReplies("SET balance 100 => +OK");
        }
    }

    @Test
    void refusalOfTheFirstCommandAbortsATransactionBehindIt() throws IOException {
        refusals.addAll(List.of(BUSY, BUSY));
        assertTrue(pipeline("SET bad 1", "MULTI", "INCR balance").startsWith("-TRYAGAIN +OK"));
        assertEquals("-EXECABORT 100", pipeline("EXEC", "GET balance"));
    }

    @Test
    void connectionAboveItsRateIsSlowedDownInsteadOfRefused(@TempDir Path path) throws IOException {
        int rate = 500;
        RateLimits rates = new RateLimits(Map.of(Namespace.DEFAULT, (long) rate));
        List<String> commands = new ArrayList<>(Collections.nCopies(rate + rate / 2, "INCR n"));
        commands.addAll(List.of("MULTI", "INCR n", "INCR n", "EXEC"));
        try (FrontEnds limited = new FrontEnds(
                proxy(
                        KeyValueService.class,
                        (proxy, method, arguments) ->
                                method.getName().equals("serve") ? null : serve(proxy, method, arguments)),
                new AccessControl(path),
                rates)) {
            long began = System.nanoTime();
            List<String> replies = limited.redis(commands.toArray(String[]::new));
            assertEquals(":" + (rate + rate / 2 + 2), replies.get(replies.size() - 1));
            assertTrue(System.nanoTime() - began >= TimeUnit.MILLISECONDS.toNanos(500));
        }
    }

    @Test
    void deleteInSeveralShardsInvitesARetryOnlyIfNothingWasDeleted() throws IOException {
        sharded = true;
        refusals.addAll(List.of(BUSY, BUSY));
        assertEquals("-TRYAGAIN busy", client.call("DEL", "absent", "bad"));
        assertUnknown(client.call("DEL", "balance", "bad"));
    }

    @Test
    void flushInvitesARetryOnlyIfNothingWasDeleted() throws IOException {
        server.redis("SELECT bad", "SET a 1");
        refusals.addAll(List.of(UNAVAILABLE, UNAVAILABLE));
        assertUnknown(client.call("FLUSHALL"));
        assertEquals("-LOADING no leader", client.call("FLUSHALL"));
    }

    private static void assertUnknown(String reply) {
        assertTrue(reply.startsWith("-ERR ") && reply.contains("may have taken effect or not"), reply);
    }

    /** Puts each key with its position as the value, and returns the status. */
    private int nonAtomicBatch(String... keys) {
        int[] position = {0};
        String body = List.of(keys).stream()
                .map(key -> "{\"op\":\"put\",\"key\":\"" + key + "\",\"value\":\"" + position[0]++ + "\"}")
                .collect(Collectors.joining(",", "[", "]"));
        return server.http("POST", "/api/v1/batch?atomic=false", body).statusCode();
    }

    @Test
    void nonAtomicBatchInvitesARetryOnlyIfNothingWasWritten() {
        refusals.add(UNAVAILABLE);
        assertEquals(503, nonAtomicBatch("bad"));
        refusals.addAll(List.of(BUSY, UNAVAILABLE));
        assertEquals(409, nonAtomicBatch("a", "bad"));
        refusals.addAll(List.of(UNAVAILABLE, new ServiceException(Reason.OUTCOME_UNKNOWN, "unknown")));
        assertEquals(409, nonAtomicBatch("bad", "bad"));
    }

    @Test
    void nonAtomicBatchRepeatsOnlyRefusedOperationsAndKeepsTheOrderOfAKey() throws IOException {
        refusals.add(BUSY);
        assertEquals(200, nonAtomicBatch("a", "bad", "bad"));
        assertEquals(1, executedKeys.stream().filter("a"::equals).count());
        assertEquals("2", client.call("GET", "bad"));
    }
}
