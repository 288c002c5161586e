package io.stave.server.lifecycle;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.server.access.AccessControl;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.cluster.TestNodes;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.redis.RawClient;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.TestServices;
import io.stave.server.service.Value;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a server with one event loop, whose disk reads block until the test releases them. */
class ColdServerTest {

    @ParameterizedTest
    @ValueSource(strings = {"GET k", "MGET k k", "GETDEL k", "MULTI\r\nGET k\r\nEXEC"})
    void laterWriteOfTheSameConnectionDoesNotOvertakeAColdRead(String read, @TempDir Path path) throws Exception {
        GateDirectory disk = new GateDirectory(new SimulatedDirectory());
        try (StandaloneService service = TestServices.store(() -> Engine.open(disk, Options.defaults(), INLINE));
                FrontEnds server = new FrontEnds(service, new AccessControl(path));
                RawClient client = new RawClient(server.redisPort())) {
            server.redis("SET k old");
            disk.resident(false);
            GateDirectory.Gate gate = disk.hold(FileOp.READ, GateDirectory::segment);
            try {
                client.send((read + "\r\n").getBytes(StandardCharsets.US_ASCII));
                gate.awaitArrivals(1);
                disk.resident(true);
                client.send(RawClient.command("SET", "k", "newer"));
                // This passes through the same event loop and write queue after it.
                assertEquals(List.of("+OK", ":3"), server.redis("SET other 1", "STRLEN k"));
            } finally {
                disk.open(gate);
            }
            String reply = "";
            for (long i = read.lines().count(); i > 0; i--) {
                reply = client.read();
            }
            assertTrue(reply.contains("old"), reply);
            assertEquals("+OK", client.read());
            assertEquals("newer", client.call("GET", "k"));
        }
    }

    @Test
    void coldReadsOverlapAndDelayNoOtherClient(@TempDir Path path) throws Exception {
        GateDirectory disk = new GateDirectory(new SimulatedDirectory());
        ExecutorService clients = Executors.newCachedThreadPool();
        try (StandaloneService service = TestServices.store(() -> Engine.open(disk, Options.defaults(), INLINE));
                FrontEnds server = new FrontEnds(service, new AccessControl(path))) {
            server.redis("MSET a 1 b 22 c 333");
            disk.resident(false);
            GateDirectory.Gate gate = disk.hold(FileOp.READ, GateDirectory::segment);
            try {
                var pipeline = clients.submit(() -> server.redis("STRLEN a", "PING", "STRLEN b", "INCR b"));
                var multiKey = clients.submit(() -> server.redis("EXISTS b c absent"));
                var http = clients.submit(() -> server.http("GET", "/kv/c", ""));
                gate.awaitArrivals(2 + 2 + 1);

                disk.resident(true);
                assertEquals(List.of(":3", ":2", "+OK"), server.redis("STRLEN c", "EXISTS a b", "SET a longer"));
                assertEquals(200, server.http("GET", "/kv/c", "").statusCode());

                disk.open(gate);
                assertEquals(List.of(":1", "+PONG", ":2", ":23"), pipeline.get());
                assertEquals(List.of(":2"), multiKey.get());
                assertEquals(200, http.get().statusCode());
            } finally {
                disk.open(gate);
                clients.shutdownNow();
            }
        }
    }

    /** Reads like the store, but completes the first gets only when the test runs what they have queued. */
    private static KeyValueService delaying(KeyValueService store, int gets, BlockingQueue<Runnable> completions) {
        AtomicInteger left = new AtomicInteger(gets);
        return (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(),
                new Class<?>[] {KeyValueService.class},
                (proxy, method, arguments) -> {
                    if (!method.getName().equals("get") || left.getAndDecrement() <= 0) {
                        return method.invoke(store, arguments);
                    }
                    Value value = store.get((NamespacedKey) arguments[0], Consistency.QUORUM)
                            .join();
                    CompletableFuture<Value> result = new CompletableFuture<>();
                    completions.add(() -> {
                        TestNodes.until(() -> result.getNumberOfDependents() > 0);
                        result.complete(value);
                    });
                    return result;
                });
    }

    private static Runnable next(BlockingQueue<Runnable> completions) throws InterruptedException {
        Runnable next = completions.poll(1, TimeUnit.MINUTES);
        assertNotNull(next);
        return next;
    }

    @Test
    void pipelinedReadsWaitForMemoryAndKeepTheirOrder(@TempDir Path path) throws Exception {
        BlockingQueue<Runnable> completions = new LinkedBlockingQueue<>();
        try (StandaloneService store =
                        TestServices.store(() -> Engine.open(new SimulatedDirectory(), Options.defaults(), INLINE));
                FrontEnds server = new FrontEnds(delaying(store, 3, completions), new AccessControl(path));
                RawClient client = new RawClient(server.redisPort())) {
            server.redis("SET small 1", "SETRANGE large 99999 x");
            client.send(RawClient.ascii("STRLEN large\r\nSTRLEN small\r\nDEL large\r\n"));
            Runnable large = next(completions);
            Runnable small = next(completions);
            server.redis("MSET small 22", "APPEND large x");
            long all = HeapBudget.REQUESTS.bytes();
            MemoryBudget.Share greedy = server.memory().share();
            greedy.add(all);
            small.run();
            large.run();
            assertEquals(List.of("+PONG"), server.redis("PING"));
            assertTrue(completions.isEmpty(), "read again without memory");
            assertEquals(all - MemoryBudget.UNCOUNTED, server.memory().reserved(), "waiting reads hold memory");

            greedy.close();
            next(completions).run();
            assertEquals(List.of(":100001", ":2", ":1"), List.of(client.read(), client.read(), client.read()));
            TestNodes.until(() -> server.memory().reserved() == 0);
        }
    }

    @Test
    void cachedReadWaitsForMemory(@TempDir Path path) throws Exception {
        try (StandaloneService store =
                        TestServices.store(() -> Engine.open(new SimulatedDirectory(), Options.defaults(), INLINE));
                FrontEnds server = new FrontEnds(store, new AccessControl(path));
                RawClient client = new RawClient(server.redisPort())) {
            server.redis("SETRANGE large 99999 x");
            try (MemoryBudget.Share greedy = server.memory().share()) {
                greedy.add(HeapBudget.REQUESTS.bytes());
                client.send(RawClient.ascii("PING\r\nSTRLEN large\r\n"));
                assertEquals("+PONG", client.read());
            }
            assertEquals(":100000", client.read());
        }
    }

    @Test
    void httpReadIsChargedOrDroppedBeforeItQueuesForTheEventLoop(@TempDir Path path) throws Exception {
        BlockingQueue<Runnable> completions = new LinkedBlockingQueue<>();
        try (StandaloneService store =
                        TestServices.store(() -> Engine.open(new SimulatedDirectory(), Options.defaults(), INLINE));
                FrontEnds server = new FrontEnds(delaying(store, 2, completions), new AccessControl(path))) {
            server.redis("SETRANGE large 19999 x");
            for (boolean isScarce : new boolean[] {false, true}) {
                var response = CompletableFuture.supplyAsync(() -> server.http("GET", "/kv/large", ""));
                Runnable read = next(completions);
                server.redis("APPEND large x");
                MemoryBudget.Share greedy = server.memory().share();
                greedy.add(isScarce ? HeapBudget.REQUESTS.bytes() : 0);
                CompletableFuture<?> gate = server.blockEventLoop();
                try {
                    long before = server.memory().reserved();
                    read.run();
                    assertEquals(!isScarce, server.memory().reserved() >= before + 20_000);
                } finally {
                    greedy.close();
                    gate.complete(null);
                }
                assertEquals(isScarce ? 20_002 : 20_000, response.get().body().length());
                TestNodes.until(() -> server.memory().reserved() == 0);
            }
        }
    }
}
