package io.stave.server.lifecycle;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.access.AccessControl;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.cluster.TestNodes;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.redis.RawClient;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.TestServices;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests Redis commands whose results arrive when other clients have taken all request memory. */
@Timeout(60)
class ScarceMemoryTest {

    private static final int LENGTH = 100_000;
    private static final String LARGE = "x".repeat(LENGTH);

    private final AtomicBoolean holdsNext = new AtomicBoolean();
    private final BlockingQueue<Runnable> held = new LinkedBlockingQueue<>();

    private StandaloneService store;
    private FrontEnds server;
    private RawClient client;
    private MemoryBudget.Share others;

    @BeforeEach
    void start(@TempDir Path path) throws IOException {
        store = TestServices.store(() -> Engine.open(new SimulatedDirectory(), Options.defaults(), INLINE));
        KeyValueService holding = (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(),
                new Class<?>[] {KeyValueService.class},
                (proxy, method, arguments) -> {
                    Object result = method.invoke(store, arguments);
                    if (!method.getName().startsWith("execute") || !holdsNext.getAndSet(false)) {
                        return result;
                    }
                    CompletableFuture<Object> late = new CompletableFuture<>();
                    held.add(() -> {
                        TestNodes.until(() -> late.getNumberOfDependents() > 0);
                        late.complete(((CompletableFuture<?>) result).join());
                    });
                    return late;
                });
        server = new FrontEnds(holding, new AccessControl(path));
        client = new RawClient(server.redisPort());
        others = server.memory().share();
        assertEquals("+OK", client.call("SET", "large", LARGE));
    }

    @AfterEach
    void stop() throws IOException {
        try {
            others.close();
            TestNodes.until(() -> server.memory().reserved() == 0);
        } finally {
            client.close();
            server.close();
            store.close();
        }
    }

    /** Sends commands, and takes all memory before their first batch completes. */
    private void sendAndExhaustMemory(String... commands) throws Exception {
        holdsNext.set(true);
        client.send(RawClient.ascii(String.join("\r\n", commands) + "\r\n"));
        Runnable complete = held.take();
        others.add(HeapBudget.REQUESTS.bytes());
        complete.run();
        assertEquals(List.of("+PONG"), server.redis("PING")); // by now the event loop has seen the result
    }

    private List<String> replies(int count) throws IOException {
        List<String> replies = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            replies.add(client.read().replace(LARGE, "large"));
        }
        return replies;
    }

    private void readOnlySmallValuesForAWhile() throws IOException {
        for (int i = 0; i < 10; i++) {
            assertEquals("[nil]", client.call("MGET", "absent"));
        }
    }

    @Test
    void writesAreAnsweredWhileTheReadsOfTheirBatchWaitInOrder() throws Exception {
        sendAndExhaustMemory("SET a 1", "DEL a", "SET large y NX", "INCRBYFLOAT n 1.5", "MGET large", "GET a");
        assertEquals(List.of("+OK", ":1", "nil", "1.5"), replies(4));
        client.send(RawClient.command("SET", "a", "later"));
        server.redis("SET a meanwhile");
        others.close();
        assertEquals(List.of("[large]", "meanwhile", "+OK"), replies(3));
    }

    @Test
    void readBeforeAWriteHasItsMemoryReservedInAdvance() throws Exception {
        sendAndExhaustMemory("MGET large", "GETDEL large");
        assertEquals(List.of("[large]", "large"), replies(2));
    }

    @Test
    void writeStaysBehindAReadThatCannotReserveItsMemory() throws Exception {
        others.add(HeapBudget.REQUESTS.bytes() / 2);
        sendAndExhaustMemory("INCR n", "MGET large", "INCR n", "DEL large");
        assertEquals(List.of(":1"), replies(1));
        assertEquals(List.of(":1"), server.redis("INCRBY n 0"));
        others.close();
        assertEquals(List.of("[large]", ":2", ":1"), replies(3));
    }

    @Test
    void onlyACommandThatChangedNothingIsToldToRetry() throws Exception {
        readOnlySmallValuesForAWhile();
        sendAndExhaustMemory("SET first 1", "MGET large", "INCR n", "GETDEL large");
        List<String> replies = replies(4).subList(1, 4);
        assertTrue(replies.get(0).startsWith("-TRYAGAIN"), replies::toString);
        assertEquals(":1", replies.get(1));
        assertTrue(replies.get(2).matches("-ERR .* have taken effect"), replies::toString);
    }

    @Test
    void firstCommandIsNotToldToRetryOnceALaterWriteIsApplied() throws Exception {
        readOnlySmallValuesForAWhile();
        sendAndExhaustMemory("MGET large", "INCR n");
        assertEquals(List.of("-ERR not enough memory for the reply; later writes have taken effect", ":1"), replies(2));
    }

    @Test
    void mgetOfThousandsOfKeysWaitsForMemory() throws Exception {
        sendAndExhaustMemory("MGET large" + " a".repeat(2_000));
        others.close();
        assertEquals(List.of("[large" + ", nil".repeat(2_000) + "]"), replies(1));
    }

    @Test
    void resultThatHasItsMemoryIsNotRefusedABuffer() {
        byte[] value = new byte[(int) HeapBudget.REPLY_BUFFER.bytes()];
        RespOutput out = new RespOutput(server.memory());
        others.add(HeapBudget.REQUESTS.bytes());
        out.write((bytes, to) -> to.bulk(bytes), value, value.length);
        assertTrue(out.length() > value.length);
        out.clear();
    }
}
