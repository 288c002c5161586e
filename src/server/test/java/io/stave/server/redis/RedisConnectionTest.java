package io.stave.server.redis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.Durability;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.RateLimits;
import io.stave.server.frontend.ServerContext;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.Settings;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.redis.commands.RedisCommands;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.MemberState;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import io.vertx.core.AbstractVerticle;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests pipelining, memory use, authorization and termination of Redis connections. */
@Tag("long")
class RedisConnectionTest {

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
    void readsSeePrecedingWritesInALongPipeline() throws IOException {
        int count = 20_000;
        ByteArrayOutputStream commands = new ByteArrayOutputStream();
        for (int i = 0; i < count; i++) {
            commands.writeBytes(RawClient.command("SET", "key", i));
            commands.writeBytes(RawClient.command("GET", "key"));
            commands.writeBytes(RawClient.command("PING"));
        }
        try (RawClient client = new RawClient(server.redisPort())) {
            CompletableFuture<Void> sent = sendAsync(client, commands.toByteArray());
            for (int i = 0; i < count; i++) {
                assertEquals("+OK", client.read());
                assertEquals(Integer.toString(i), client.read());
                assertEquals("+PONG", client.read());
            }
            sent.join();
        }
    }

    /** The commands go to the store as one batch, and one of them exceeds the quota. */
    @Test
    void pipelinedCommandOverQuotaDoesNotFailTheOtherCommands(@TempDir Path limited) throws IOException {
        Namespace small = Namespace.of("small");
        Settings settings = TestServer.in(limited)
                .maxConnections(1_000)
                .bytes(Map.of(small, 10_000L))
                .settings();
        try (Server server = Server.start(settings);
                RawClient client = new RawClient(server.redisPort())) {
            client.assertReplies("""
                    SELECT small => +OK
                    SET a 1 => +OK
                    """);
            ByteArrayOutputStream commands = new ByteArrayOutputStream();
            commands.writeBytes(RawClient.command("INCR", "a"));
            commands.writeBytes(RawClient.command("SET", "b", "b".repeat(20_000)));
            commands.writeBytes(RawClient.command("INCR", "a"));
            commands.writeBytes(RawClient.command("MGET", "a", "b"));
            client.send(commands.toByteArray());
            assertEquals(":2", client.read());
            assertTrue(client.read().startsWith("-OOM "));
            assertEquals(":3", client.read());
            assertEquals("[3, nil]", client.read());
        }
    }

    @Test
    void pipelinedCommandsEachCountOnceTowardsTheRateLimit(@TempDir Path limited) throws IOException {
        Map<Namespace, Long> rates = Map.of(Namespace.of("busy"), 3L);
        try (Server busy = TestServer.in(limited).requestsPerSecond(rates).start();
                RawClient client = new RawClient(busy.redisPort())) {
            assertEquals("+OK", client.call("SELECT", "busy"));
            ByteArrayOutputStream commands = new ByteArrayOutputStream();
            commands.writeBytes(RawClient.command("SET", "a", "1"));
            commands.writeBytes(RawClient.command("DBSIZE"));
            commands.writeBytes(RawClient.command("GET", "a"));
            client.send(commands.toByteArray());
            assertEquals("+OK", client.read());
            assertEquals(":1", client.read());
            assertEquals("1", client.read());
        }
    }

    private static CompletableFuture<Void> sendAsync(RawClient client, byte[] bytes) {
        return CompletableFuture.runAsync(() -> {
            try {
                client.send(bytes);
            } catch (IOException e) {
                throw new java.io.UncheckedIOException(e);
            }
        });
    }

    @Test
    void slowReaderGetsAllRepliesWithoutBlockingOtherClients() throws IOException {
        String value = "v".repeat(200_000);
        int count = 200;
        try (RawClient client = new RawClient(server.redisPort());
                RawClient other = new RawClient(server.redisPort())) {
            assertEquals("+OK", client.call("SET", "large", value));
            ByteArrayOutputStream commands = new ByteArrayOutputStream();
            for (int i = 0; i < count; i++) {
                commands.writeBytes(RawClient.command("GET", "large"));
            }
            client.send(commands.toByteArray());
            assertEquals("+PONG", other.call("PING"));
            for (int i = 0; i < count; i++) {
                assertTrue(client.read().equals(value));
            }
        }
    }

    @Test
    void halfClosedClientStillGetsItsReplies() throws IOException {
        try (RawClient client = new RawClient(server.redisPort())) {
            client.send(RawClient.command("SET", "last", "1"));
            client.endSending();
            assertEquals("+OK", client.read());
            assertTrue(client.isClosed());
        }
    }

    @Test
    void commandsAlreadySentExecuteAfterTheClientDisconnects() throws IOException {
        try (RawClient client = new RawClient(server.redisPort())) {
            client.send(RawClient.command("CLIENT", "REPLY", "OFF"));
            for (int i = 1; i <= 1_000; i++) {
                client.send(RawClient.command("SET", "left", i));
            }
        }
        try (RawClient client = new RawClient(server.redisPort())) {
            String last = "";
            for (int i = 0; i < 100_000 && !last.equals("1000"); i++) {
                last = client.call("GET", "left");
            }
            assertEquals("1000", last);
        }
    }

    @Test
    void connectionClosesAfterQuitOrAProtocolError() throws IOException {
        try (RawClient client = new RawClient(server.redisPort())) {
            assertEquals("+OK", client.call("QUIT"));
            assertTrue(client.isClosed());
        }
        try (RawClient client = new RawClient(server.redisPort())) {
            client.send(RawClient.ascii("PING\r\n*1\r\n$x\r\n"));
            assertEquals("+PONG", client.read());
            assertEquals("-ERR Protocol error: invalid bulk length", client.read());
            assertTrue(client.isClosed());
        }
        for (String request :
                new String[] {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "POST / HTTP/1.1\r\n\r\nSET a 1\r\n"}) {
            try (RawClient client = new RawClient(server.redisPort())) {
                client.send(RawClient.ascii(request));
                assertTrue(client.isClosed());
            }
        }
    }

    @Test
    void redisCommandsAreLimitedToTheRightsOfTheirToken(@TempDir Path guarded) throws IOException {
        AccessControl access = new AccessControl(guarded);
        String reader = access.create(new Grant("reader", Right.READ, null));
        String shop = access.create(new Grant("shop", Right.WRITE, Namespace.of("shop")));
        String admin = access.create(new Grant("admin", Right.ADMIN, null));
        try (Server strict = TestServer.in(guarded).maxConnections(1_000).start();
                RawClient client = new RawClient(strict.redisPort())) {
            client.assertReplies("""
                    PING => -NOAUTH Authentication required.
                    HELLO 3 => -NOAUTH HELLO must be called with the client already authenticated*
                    AUTH wrong => -WRONGPASS invalid username-password pair or user is disabled.
                    """);
            assertEquals("+OK", client.call("AUTH", reader));
            client.assertReplies("""
                    GET a => nil
                    SET a 1 => -NOPERM the token 'reader' has read permission, but this requires write
                    CLIENT LIST => -NOPERM*
                    MULTI => +OK
                    SET a 1 => -NOPERM*
                    EXEC => -EXECABORT*
                    """);
            assertEquals("-WRONGPASS", client.call("AUTH", "reader", shop).substring(0, 10));
            assertEquals("+OK", client.call("AUTH", admin));
            assertEquals("+OK", client.call("SET", "secret", "1"));
            assertTrue(client.call("HELLO", "2", "AUTH", "default", shop).startsWith("[server"));
            client.assertReplies("""
                    SET a 1 => +OK
                    FLUSHDB => -NOPERM*
                    MULTI => +OK
                    SET a 2 => +QUEUED
                    COPY a b DB 0 => -NOPERM*
                    EXEC => -EXECABORT*
                    GET a => 1
                    SELECT 0 => +OK
                    GET a => -NOPERM the token 'shop' is limited to the namespace shop
                    FLUSHALL => -NOPERM*
                    """);
            assertEquals(
                    "",
                    client.call("INFO", "keyspace").replace("# Keyspace", "").strip());
            assertEquals("+OK", client.call("AUTH", "", reader));
            assertEquals("+OK", client.call("AUTH", "admin", admin));
            assertEquals("+OK", client.call("FLUSHALL"));
            new AccessControl(guarded).delete("admin");
            while (!client.call("PING").startsWith("-NOAUTH")) {
                Thread.onSpinWait();
            }
        }
    }

    /** A front end without a server, with a clock that the test controls. */
    private static final class BareFrontEnd extends AbstractVerticle {
        private final ServerContext shared;
        private final MeterRegistry registry;
        private RedisFrontEnd frontEnd;
        private int port;
        private long minutes;

        BareFrontEnd(ServerContext shared, MeterRegistry registry) {
            this.shared = shared;
            this.registry = registry;
        }

        static BareFrontEnd start(Vertx vertx, KeyValueService service, AccessControl access, MemoryBudget memory) {
            MeterRegistry registry = new SimpleMeterRegistry();
            ServerContext shared = new ServerContext(
                    service,
                    access,
                    new RateLimits(Map.of()),
                    memory,
                    new RequestMetrics(registry, Duration.ofMinutes(1)),
                    () -> "",
                    new AtomicBoolean(),
                    List::of);
            BareFrontEnd bare = new BareFrontEnd(shared, registry);
            vertx.deployVerticle(bare).toCompletionStage().toCompletableFuture().join();
            return bare;
        }

        @Override
        public void start(Promise<Void> started) {
            frontEnd = new RedisFrontEnd(vertx, shared, RedisCommands.all(shared.requests()));
            vertx.createNetServer()
                    .connectHandler(socket -> frontEnd.connect(socket))
                    .listen(0, "127.0.0.1")
                    .onSuccess(listening -> port = listening.actualPort())
                    .<Void>mapEmpty()
                    .onComplete(started);
        }

        double reads(String result) {
            return registry.get("stave.server.reads")
                    .tag("result", result)
                    .counter()
                    .count();
        }

        void advanceOneMinute() {
            minutes++;
            long now = System.nanoTime() + minutes * TimeUnit.SECONDS.toNanos(61);
            context.runOnContext(nothing -> frontEnd.check(now));
        }
    }

    @Test
    void stalledClientsTimeOutButIdleOnesDoNot(@TempDir Path store) throws IOException {
        Vertx vertx = Vertx.vertx();
        try (StandaloneService service = StandaloneService.open(store.resolve("store"), Durability.OS, Map.of())) {
            BareFrontEnd bare = BareFrontEnd.start(vertx, service, new AccessControl(store), new MemoryBudget());
            try (RawClient idle = new RawClient(bare.port);
                    RawClient half = new RawClient(bare.port);
                    RawClient nonReading = new RawClient(bare.port)) {
                assertEquals("+PONG", idle.call("PING"));
                half.send(RawClient.ascii("PING\r\n*2\r\n$3\r\nGET\r\n$1"));
                assertEquals("+PONG", half.read());
                bare.advanceOneMinute();
                assertTrue(half.isClosed());
                assertEquals("+PONG", idle.call("PING"));
                assertEquals("+OK", nonReading.call("CLIENT", "SETNAME", "deaf"));
                assertEquals("+OK", nonReading.call("SET", "large", "v".repeat(1_000_000)));
                for (int i = 0; i < 100; i++) {
                    nonReading.send(RawClient.command("GET", "large"));
                }
                while (idle.call("CLIENT", "LIST").contains("name=deaf")) {
                    bare.advanceOneMinute();
                }
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    @Test
    void pipelinedReadsUseBoundedMemory(@TempDir Path store) throws IOException {
        String value = "v".repeat(200_000);
        int count = 100;
        MemoryBudget memory = new MemoryBudget();
        Vertx vertx = Vertx.vertx();
        try (StandaloneService service = StandaloneService.open(store.resolve("store"), Durability.OS, Map.of())) {
            BareFrontEnd bare = BareFrontEnd.start(vertx, service, new AccessControl(store), memory);
            try (RawClient client = new RawClient(bare.port);
                    RawClient idle = new RawClient(bare.port)) {
                assertEquals("+OK", client.call("SET", "large", value));
                while (memory.tryReserve(1 << 20)) {
                    continue;
                }
                memory.release(1 << 20);
                ByteArrayOutputStream commands = new ByteArrayOutputStream();
                for (int i = 0; i < count; i++) {
                    commands.writeBytes(RawClient.command("GET", "large"));
                }
                idle.send(RawClient.command("CLIENT", "REPLY", "OFF"));
                idle.send(commands.toByteArray());
                client.send(commands.toByteArray());
                for (int i = 0; i < count; i++) {
                    assertTrue(client.read().equals(value), "reply " + i);
                }
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    @Test
    void transactionOfOnlyPingsReleasesItsMemoryAfterExec(@TempDir Path store) throws IOException {
        MemoryBudget memory = new MemoryBudget();
        Vertx vertx = Vertx.vertx();
        try (StandaloneService service = StandaloneService.open(store.resolve("store"), Durability.OS, Map.of())) {
            BareFrontEnd bare = BareFrontEnd.start(vertx, service, new AccessControl(store), memory);
            try (RawClient client = new RawClient(bare.port)) {
                assertEquals("+OK", client.call("MULTI"));
                while (memory.reserved() == 0) {
                    assertEquals("+QUEUED", client.call("PING"));
                }
                assertTrue(client.call("EXEC").startsWith("[+PONG, "));
                while (memory.reserved() > 0) {
                    Thread.onSpinWait(); // the reply arrives slightly earlier
                }
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** In a cluster a read takes a while, and would see writes made in the meantime. */
    @Test
    void pipelinedWriteDoesNotOvertakeAnEarlierRead(@TempDir Path directory) throws Exception {
        CompletableFuture<Void> current = new CompletableFuture<>();
        Semaphore readStarted = new Semaphore(0);
        AtomicInteger writes = new AtomicInteger();
        Vertx vertx = Vertx.vertx();
        try (StandaloneService store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            KeyValueService cluster = (KeyValueService) Proxy.newProxyInstance(
                    KeyValueService.class.getClassLoader(),
                    new Class<?>[] {KeyValueService.class},
                    (proxy, method, arguments) -> {
                        if (method.getName().equals("get")) {
                            readStarted.release();
                            return current.thenCompose(
                                    now -> store.get((NamespacedKey) arguments[0], (Consistency) arguments[1]));
                        }
                        writes.addAndGet(method.getName().equals("executeTogether") ? 1 : 0);
                        return method.invoke(store, arguments);
                    });
            BareFrontEnd bare = BareFrontEnd.start(vertx, cluster, new AccessControl(directory), new MemoryBudget());
            try (RawClient client = new RawClient(bare.port);
                    RawClient other = new RawClient(bare.port)) {
                assertEquals("+OK", client.call("SET", "a", "1"));
                ByteArrayOutputStream commands = new ByteArrayOutputStream();
                commands.writeBytes(RawClient.command("GET", "a"));
                commands.writeBytes(RawClient.command("DEL", "a"));
                commands.writeBytes(RawClient.command("GET", "a"));
                client.send(commands.toByteArray());
                readStarted.acquire();
                assertEquals("+PONG", other.call("PING")); // by now the event loop has processed the commands
                assertEquals(1, writes.get());
                current.complete(null);
                assertEquals("1", client.read());
                assertEquals(":1", client.read());
                assertEquals("nil", client.read());
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** Otherwise thousands of leftover reads of large values would stall all other clients. */
    @Test
    void pendingReadsOfAClosedConnectionAreDropped(@TempDir Path directory) throws Exception {
        CompletableFuture<Void> first = new CompletableFuture<>();
        Semaphore readStarted = new Semaphore(0);
        Semaphore written = new Semaphore(0);
        AtomicInteger reads = new AtomicInteger();
        Vertx vertx = Vertx.vertx();
        try (StandaloneService store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            KeyValueService slow = (KeyValueService) Proxy.newProxyInstance(
                    KeyValueService.class.getClassLoader(),
                    new Class<?>[] {KeyValueService.class},
                    (proxy, method, arguments) -> {
                        if (!(arguments != null && arguments[0] instanceof ServiceTransaction transaction)) {
                            return method.invoke(store, arguments);
                        }
                        if (!(transaction.commands().get(0) instanceof Command.Get)) {
                            written.release();
                            return method.invoke(store, arguments);
                        }
                        if (reads.incrementAndGet() == 1) { // first as a batch, then one by one
                            return CompletableFuture.failedFuture(
                                    new ServiceException(Reason.VALUE_TOO_LONG, "for a test"));
                        }
                        readStarted.release();
                        Object reply = method.invoke(store, arguments);
                        return first.thenCompose(now -> (CompletableFuture<?>) reply);
                    });
            BareFrontEnd bare = BareFrontEnd.start(vertx, slow, new AccessControl(directory), new MemoryBudget());
            try (RawClient other = new RawClient(bare.port)) {
                try (Socket client = new Socket("127.0.0.1", bare.port)) {
                    client.getOutputStream()
                            .write("MGET a b\r\nMGET a b\r\nMGET a b\r\nSET b 1\r\n"
                                    .getBytes(StandardCharsets.US_ASCII));
                    readStarted.acquire();
                    client.setSoLinger(true, 0); // otherwise the client might still want the replies
                }
                while (other.call("CLIENT", "LIST").contains("cmd=set")) {
                    Thread.onSpinWait();
                }
                first.complete(null);
                assertTrue(
                        written.tryAcquire(1, TimeUnit.MINUTES),
                        "the closed connection's write should still be executed");
                assertEquals("+OK", other.call("SET", "a", "1"));
                assertEquals(2, reads.get());
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** Values arrive late when they come from other nodes. */
    @Test
    void asynchronousReadsAreCountedOnceAsHitsOrMisses(@TempDir Path directory) throws IOException {
        Vertx vertx = Vertx.vertx();
        try (StandaloneService store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            KeyValueService slow = (KeyValueService) Proxy.newProxyInstance(
                    KeyValueService.class.getClassLoader(),
                    new Class<?>[] {KeyValueService.class},
                    (proxy, method, arguments) -> {
                        Object reply = method.invoke(store, arguments);
                        return method.getName().equals("get")
                                ? CompletableFuture.supplyAsync(((CompletableFuture<?>) reply)::join)
                                : reply;
                    });
            BareFrontEnd bare = BareFrontEnd.start(vertx, slow, new AccessControl(directory), new MemoryBudget());
            try (RawClient client = new RawClient(bare.port)) {
                client.assertReplies("""
                        SET a 1 => +OK
                        GET a => 1
                        GET b => nil
                        GET a => 1
                        """);
            }
            assertEquals(2, bare.reads("hit"));
            assertEquals(1, bare.reads("miss"));
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** Just after a split, no node has reported a replica of the new shard. */
    @Test
    void slotRangeWithoutAKnownReplicaNamesThisNode(@TempDir Path directory) throws IOException {
        MemberState self = new MemberState(
                "127.0.0.1:1",
                true,
                true,
                1,
                1,
                0,
                0,
                0,
                0,
                0,
                false,
                MemberState.Data.EQUAL,
                0,
                "",
                "",
                "127.0.0.1:2",
                "",
                0,
                0,
                0,
                0,
                "",
                true,
                "",
                MemberState.Participation.ACTIVE);
        Vertx vertx = Vertx.vertx();
        try (StandaloneService store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            KeyValueService node = (KeyValueService) Proxy.newProxyInstance(
                    KeyValueService.class.getClassLoader(),
                    new Class<?>[] {KeyValueService.class},
                    (proxy, method, arguments) -> switch (method.getName()) {
                        case "members" -> List.of(self);
                        case "shardList" -> List.of(new ShardInfo(2, Slots.ALL, false, List.of(), 0));
                        default -> method.invoke(store, arguments);
                    });
            BareFrontEnd bare = BareFrontEnd.start(vertx, node, new AccessControl(directory), new MemoryBudget());
            try (RawClient client = new RawClient(bare.port)) {
                assertEquals(
                        "[[:0, :16383, [127.0.0.1, :2, " + client.call("CLUSTER", "MYID") + ", []]]]",
                        client.call("CLUSTER", "SLOTS"));
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** Any web page can trigger such requests. */
    @Test
    void httpRequestsOnTheRedisPortAreLoggedOncePerMinute(@TempDir Path store) throws IOException {
        AtomicInteger warnings = new AtomicInteger();
        Logger log = Logger.getLogger("io.stave");
        Handler handler = new Handler() {
            @Override
            public void publish(LogRecord event) {
                warnings.addAndGet(event.getMessage().contains("HTTP request") ? 1 : 0);
            }

            @Override
            public void flush() {}

            @Override
            public void close() {}
        };
        Level before = log.getLevel();
        log.setLevel(Level.WARNING); // other tests may have silenced it
        log.addHandler(handler);
        Vertx vertx = Vertx.vertx();
        try (StandaloneService service = StandaloneService.open(store.resolve("store"), Durability.OS, Map.of())) {
            BareFrontEnd bare = BareFrontEnd.start(vertx, service, new AccessControl(store), new MemoryBudget());
            for (int i = 0; i < 3; i++) {
                try (RawClient page = new RawClient(bare.port)) {
                    page.send(RawClient.ascii("GET / HTTP/1.1\r\n\r\n"));
                    assertTrue(page.isClosed());
                }
            }
            assertEquals(1, warnings.get());
        } finally {
            log.removeHandler(handler);
            log.setLevel(before);
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** Wraps a store so that some of its methods throw. */
    private static KeyValueService failing(KeyValueService store, Map<String, Throwable> failures) {
        return (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(),
                new Class<?>[] {KeyValueService.class},
                (proxy, method, arguments) -> {
                    Throwable failure = failures.get(method.getName());
                    if (failure != null) {
                        throw failure;
                    }
                    return method.invoke(store, arguments);
                });
    }

    @Test
    void partialReplyAfterAFailureDoesNotLeakToOtherClients(@TempDir Path directory) throws IOException {
        Map<String, Throwable> failures = new ConcurrentHashMap<>();
        Vertx vertx = Vertx.vertx();
        try (StandaloneService store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            BareFrontEnd bare = BareFrontEnd.start(
                    vertx, failing(store, failures), new AccessControl(directory), new MemoryBudget());
            try (RawClient client = new RawClient(bare.port);
                    RawClient other = new RawClient(bare.port)) {
                assertEquals("+OK", client.call("SET", "long", "v".repeat(2_000_000)));
                ServiceException removed = new ServiceException(Reason.UNAVAILABLE, "this node was removed");
                failures.put("open", removed);
                String error = client.call("GET", "long");
                assertTrue(error.startsWith("-ERR a large value cannot be read now: this node was removed"), error);
                assertEquals("+PONG", other.call("PING"));

                failures.put("executeTogether", removed);
                assertEquals("-LOADING this node was removed", client.call("SET", "a", "1"));

                failures.put("get", new OutOfMemoryError("for a test"));
                ByteArrayOutputStream commands = new ByteArrayOutputStream();
                commands.writeBytes(RawClient.command("ECHO", "secret"));
                commands.writeBytes(RawClient.command("GET", "a"));
                client.send(commands.toByteArray());
                while (!client.isClosed()) {
                    continue;
                }
                assertEquals("+PONG", other.call("PING"));
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    @Test
    void clientGetsAnErrorOrADisconnectIfBuildingItsReplyFails(@TempDir Path store) throws IOException {
        KeyValueService broken = (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(),
                new Class<?>[] {KeyValueService.class},
                (proxy, method, arguments) -> CompletableFuture.supplyAsync(
                        () -> method.getName().equals("get")
                                ? Value.of(new Value.Chunks(1, 2 << 20), null, 0, Value.NEVER, 1)
                                : new Outcome(true, -1, List.of()),
                        CompletableFuture.delayedExecutor(10, TimeUnit.MILLISECONDS)));
        Vertx vertx = Vertx.vertx();
        try {
            BareFrontEnd bare = BareFrontEnd.start(vertx, broken, new AccessControl(store), new MemoryBudget());
            for (String command : new String[] {"INCR", "GET"}) {
                try (RawClient client = new RawClient(bare.port)) {
                    assertTrue(client.call(command, "a").startsWith("-ERR"));
                } catch (EOFException e) {
                    // Closing the connection also signals the failure.
                }
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** A slow reader must still get the last value of a long reply, even if it has been overwritten since. */
    @Test
    void mgetPinsAllLargeValuesBeforeSendingItsReply(@TempDir Path directory) throws Exception {
        Semaphore opened = new Semaphore(0);
        Vertx vertx = Vertx.vertx();
        try (StandaloneService store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            KeyValueService service = (KeyValueService) Proxy.newProxyInstance(
                    KeyValueService.class.getClassLoader(),
                    new Class<?>[] {KeyValueService.class},
                    (proxy, method, arguments) -> {
                        opened.release(method.getName().equals("open") ? 1 : 0);
                        return method.invoke(store, arguments);
                    });
            BareFrontEnd bare = BareFrontEnd.start(vertx, service, new AccessControl(directory), new MemoryBudget());
            try (RawClient client = new RawClient(bare.port)) {
                assertEquals("+OK", client.call("SET", "long", "v".repeat(20_000_000)));
                client.send(RawClient.command("MGET", "long", "long"));
                assertTrue(opened.tryAcquire(2, 1, TimeUnit.MINUTES));
            }
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }
}
