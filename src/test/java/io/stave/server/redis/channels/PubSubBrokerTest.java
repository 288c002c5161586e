package io.stave.server.redis.channels;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.redis.RawClient;
import io.stave.server.run.Server;
import io.stave.server.run.TestServer;
import io.stave.server.service.Namespace;
import io.stave.server.util.AccessControl;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.MemoryBudget;
import io.stave.server.util.MemoryBudget.Share;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests pub/sub from the client's point of view. */
class PubSubBrokerTest {

    @TempDir
    private Path directory;

    private Server server;
    private RawClient ear;
    private RawClient mouth;

    @BeforeEach
    void start() throws IOException {
        server = TestServer.in(directory).start();
        ear = new RawClient(server.redisPort());
        mouth = new RawClient(server.redisPort());
    }

    @AfterEach
    void stop() throws IOException {
        ear.close();
        mouth.close();
        server.close();
    }

    /** Each pattern uses a few KiB of the memory that all clients share. */
    @Test
    void patternSubscriptionsAreLimitedByMemory() {
        List<byte[]> names = Collections.nCopies(10_000, new byte[] {'*'});
        try (Share share = new MemoryBudget(16 << 20).share();
                Subscriber client = new Subscriber(share, null)) {
            share.authenticated(true);
            assertTrue(client.hasSpace(SubscriptionKind.CHANNEL, names));
            assertFalse(client.hasSpace(SubscriptionKind.PATTERN, names));
        }
    }

    @Test
    void channelAndPatternSubscribersReceiveMessages() throws IOException {
        ear.play("""
                SUBSCRIBE news => [subscribe, news, :1]
                SUBSCRIBE news => [subscribe, news, :1]
                PSUBSCRIBE n?ws* => [psubscribe, n?ws*, :2]
                SSUBSCRIBE news => [ssubscribe, news, :1]
                """);
        mouth.play("""
                PUBLISH news hello => :2
                PUBLISH news2 there => :1
                PUBLISH other you => :0
                SPUBLISH news shard => :1
                PUBSUB CHANNELS => [news]
                PUBSUB CHANNELS x* => []
                PUBSUB SHARDCHANNELS => [news]
                PUBSUB NUMSUB news other => [news, :1, other, :0]
                PUBSUB SHARDNUMSUB news => [news, :1]
                PUBSUB NUMPAT => :1
                PUBSUB NONSENSE => -ERR unknown subcommand*
                """);
        assertEquals("[message, news, hello]", ear.read());
        assertEquals("[pmessage, n?ws*, news, hello]", ear.read());
        assertEquals("[pmessage, n?ws*, news2, there]", ear.read());
        assertEquals("[smessage, news, shard]", ear.read());
        ear.play("""
                UNSUBSCRIBE news => [unsubscribe, news, :1]
                UNSUBSCRIBE => [unsubscribe, nil, :1]
                PUNSUBSCRIBE => [punsubscribe, n?ws*, :0]
                SUNSUBSCRIBE other => [sunsubscribe, other, :1]
                """);
        assertEquals(":0", mouth.call("PUBLISH", "news", "again"));
        assertEquals("[sunsubscribe, news, :0]", ear.call("SUNSUBSCRIBE"));
    }

    @Test
    void resp2SubscriberIsLimitedToPubSubCommands() throws IOException {
        ear.play("""
                PING => +PONG
                SUBSCRIBE a => [subscribe, a, :1]
                PING => [pong, ]
                PING x => [pong, x]
                GET a => -ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context
                RESET => +RESET
                GET a => nil
                """);
        assertEquals(":0", mouth.call("PUBLISH", "a", "x"));
        ear.send(RawClient.command("SUBSCRIBE", "a"));
        ear.send(RawClient.command("GET", "a"));
        assertEquals("[subscribe, a, :1]", ear.read());
        assertTrue(ear.read().startsWith("-ERR Can't execute"));
    }

    @Test
    void resp3SubscriberMayRunAnyCommand() throws IOException {
        assertTrue(ear.call("HELLO", 3).startsWith("{"));
        ear.play("""
                SUBSCRIBE a => >[subscribe, a, :1]
                SET k 1 => +OK
                PUBLISH a self => :1
                """);
        assertEquals(">[message, a, self]", ear.read());
        ear.play("""
                MULTI => +OK
                UNSUBSCRIBE a => +QUEUED
                PUBLISH a x => +QUEUED
                EXEC => [>[unsubscribe, a, :0], :0]
                PING => +PONG
                """);
    }

    @Test
    void selfSubscribedPublisherGetsTheReplyFirst() throws IOException {
        assertTrue(ear.call("HELLO", 3).startsWith("{"));
        assertEquals(">[subscribe, a, :1]", ear.call("SUBSCRIBE", "a"));
        String script = "redis.call('incr', 'k'); return redis.call('publish', 'a', 'x')";
        for (int i = 0; i < 100; i++) {
            assertEquals(":1", ear.call("EVAL", script, 1, "k"));
            assertEquals(">[message, a, x]", ear.read());
            ear.play("MULTI => +OK\nINCR other => +QUEUED\nPUBLISH a y => +QUEUED");
            assertEquals("[:" + (i + 1) + ", :1]", ear.call("EXEC"));
            assertEquals(">[message, a, y]", ear.read());
        }
    }

    @Test
    void clientReplyOffDoesNotSuppressMessages() throws IOException {
        ear.send(RawClient.command("CLIENT", "REPLY", "OFF"));
        assertEquals("[subscribe, a, :1]", ear.call("SUBSCRIBE", "a"));
        assertEquals(":1", mouth.call("PUBLISH", "a", "x"));
        assertEquals("[message, a, x]", ear.read());
    }

    /** Otherwise a cache would reload the value that it was told to invalidate. */
    @Test
    void messageIsDeliveredAfterPrecedingWrites() throws IOException {
        assertEquals("[subscribe, a, :1]", ear.call("SUBSCRIBE", "a"));
        try (RawClient reader = new RawClient(server.redisPort())) {
            for (int i = 0; i < 100; i++) {
                ByteArrayOutputStream both = new ByteArrayOutputStream();
                both.writeBytes(RawClient.command("SET", "k", i));
                both.writeBytes(RawClient.command("PUBLISH", "a", i));
                mouth.send(both.toByteArray());
                assertEquals("[message, a, " + i + "]", ear.read());
                assertEquals(Integer.toString(i), reader.call("GET", "k"));
            }
        }
    }

    @Test
    void transactionMessagesAreDeliveredAfterCommit() throws IOException {
        assertEquals("[subscribe, a, :1]", ear.call("SUBSCRIBE", "a"));
        mouth.play("""
                MULTI => +OK
                PUBLISH a dropped => +QUEUED
                DISCARD => +OK
                WATCH k => +OK
                SET k 1 => +OK
                MULTI => +OK
                PUBLISH a conflict => +QUEUED
                EXEC => nil[]
                MULTI => +OK
                PUBLISH a alone => +QUEUED
                EXEC => [:1]
                MULTI => +OK
                INCR k => +QUEUED
                PUBLISH a applied => +QUEUED
                EXEC => [:2, :1]
                """);
        assertEquals("[message, a, alone]", ear.read());
        assertEquals("[message, a, applied]", ear.read());
    }

    @Test
    void scriptsCanPublishTheirResults() throws IOException {
        assertEquals("[subscribe, a, :1]", ear.call("SUBSCRIBE", "a"));
        String both = "redis.call('incr', KEYS[1]); return redis.call('publish', 'a', redis.call('get', KEYS[1]))";
        assertEquals(":1", mouth.call("EVAL", both, 1, "k"));
        assertEquals("[message, a, 1]", ear.read());
        String endless = "redis.call('publish', 'a', 'never'); while true do redis.call('ping') end";
        assertTrue(mouth.call("EVAL", endless, 0).contains("nothing was written"));
        assertEquals(":1", mouth.call("EVAL", "return redis.call('publish', 'a', 'only')", 0));
        assertEquals("[message, a, only]", ear.read());
        assertTrue(mouth.call("EVAL", "return redis.call('subscribe', 'a')", 0).contains("not allowed from script"));
        assertTrue(mouth.call("EVAL_RO", "return redis.call('publish', 'a', 'x')", 0)
                .contains("Write commands are not allowed"));
    }

    @Test
    void subscribersOnlyReceiveWhatTheirTokenMayRead() throws IOException {
        AccessControl access = new AccessControl(directory);
        Namespace orders = Namespace.of("orders");
        String all = access.create(new Grant("all", Right.WRITE, null));
        String own = access.create(new Grant("own", Right.WRITE, orders));
        String reader = access.create(new Grant("reader", Right.READ, orders));
        stop();
        start();
        assertEquals("-NOAUTH Authentication required.", ear.call("SUBSCRIBE", "a"));
        assertEquals("+OK", ear.call("AUTH", reader));
        assertEquals("[psubscribe, *, :1]", ear.call("PSUBSCRIBE", "*"));
        assertEquals("+OK", mouth.call("AUTH", all));
        assertEquals(":0", mouth.call("PUBLISH", "a", "secret"));
        assertEquals("+OK", mouth.call("SELECT", "orders"));
        assertEquals(":1", mouth.call("PUBLISH", "a", "order"));
        assertEquals("[pmessage, *, a, order]", ear.read());
        try (RawClient everywhere = new RawClient(server.redisPort());
                RawClient tenant = new RawClient(server.redisPort())) {
            everywhere.play("AUTH " + all + " => +OK\nPSUBSCRIBE a* => [psubscribe, a*, :1]");
            tenant.play("AUTH " + own + " => +OK");
            // Nor may the tenant publish in the namespace of the client that subscribes to everything.
            tenant.play("""
                    PUBLISH a mine => :1
                    PUBSUB NUMPAT => :1
                    SELECT default => +OK
                    PUBLISH a x => -NOPERM*
                    SUBSCRIBE a => -NOPERM*
                    """);
            assertEquals("[pmessage, *, a, mine]", ear.read());
            mouth.play("PUBLISH a all => :2");
            assertEquals("[pmessage, a*, a, all]", everywhere.read());
            tenant.play("AUTH " + reader + " => +OK\nPUBLISH a x => -NOPERM*");
        }
    }

    @Test
    void slowSubscriberIsDisconnectedWithoutBlockingOthers() throws Exception {
        assertEquals("[subscribe, a, :1]", ear.call("SUBSCRIBE", "a"));
        try (RawClient lazy = new RawClient(server.redisPort())) {
            assertEquals("[subscribe, a, :1]", lazy.call("SUBSCRIBE", "a"));
            String text = "x".repeat(1 << 20);
            long most = 2 + 2 * (Subscriber.MAX_BACKLOG_BYTES >> 20);
            int heard = 0;
            // The OS socket buffers of the slow subscriber add to the limit.
            for (boolean isThere = true; isThere; heard++) {
                assertTrue(heard < most + 100, "it is still there");
                CompletableFuture<String> next = CompletableFuture.supplyAsync(() -> read(ear));
                isThere = mouth.call("PUBLISH", "a", text).equals(":2");
                assertEquals("[message, a, " + text + "]", next.get());
            }
            assertTrue(heard > Subscriber.MAX_BACKLOG_BYTES >> 20);
            assertThrows(
                    Throwable.class,
                    () -> { // possibly in the middle of a message
                        while (true) {
                            lazy.read();
                        }
                    });
        }
    }

    /** The messages exceed the socket's buffers, so the commands arrive while one of them is partly sent. */
    @Test
    void repliesDoNotInterruptALongMessage() throws IOException {
        assertTrue(ear.call("HELLO", 3).startsWith("{"));
        assertEquals(">[subscribe, a, :1]", ear.call("SUBSCRIBE", "a"));
        String text = "x".repeat(1 << 20);
        int count = (int) Math.min(12, Subscriber.MAX_BACKLOG_BYTES >> 21);
        for (int i = 0; i < count; i++) {
            assertEquals(":1", mouth.call("PUBLISH", "a", text));
            ear.send(RawClient.command("INCR", "k"));
        }
        int replies = 0;
        for (int i = 0; i < 2 * count; i++) {
            String next = ear.read();
            assertTrue(next.equals(next.startsWith(":") ? ":" + ++replies : ">[message, a, " + text + "]"));
        }
        assertEquals(count, replies);
        assertEquals(":1", mouth.call("PUBLISH", "a", "last"));
        assertEquals(">[message, a, last]", ear.read());
        assertEquals("+PONG", ear.call("PING"));
    }

    private static String read(RawClient client) {
        try {
            return client.read();
        } catch (IOException e) {
            return e.toString();
        }
    }
}
