package io.stave.server.redis.channels;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.redis.RawClient;
import io.stave.server.service.Namespace;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests pub/sub from the client's point of view. */
@Tag("long")
class PubSubBrokerTest {

    @TempDir
    private Path directory;

    private Server server;
    private RawClient subscriber;
    private RawClient publisher;

    @BeforeEach
    void start() throws IOException {
        server = TestServer.in(directory).start();
        subscriber = new RawClient(server.redisPort());
        publisher = new RawClient(server.redisPort());
    }

    @AfterEach
    void stop() throws IOException {
        subscriber.close();
        publisher.close();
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
        subscriber.assertReplies("""
                SUBSCRIBE news => [subscribe, news, :1]
                SUBSCRIBE news => [subscribe, news, :1]
                PSUBSCRIBE n?ws* => [psubscribe, n?ws*, :2]
                SSUBSCRIBE news => [ssubscribe, news, :1]
                """);
        publisher.assertReplies("""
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
        assertEquals("[message, news, hello]", subscriber.read());
        assertEquals("[pmessage, n?ws*, news, hello]", subscriber.read());
        assertEquals("[pmessage, n?ws*, news2, there]", subscriber.read());
        assertEquals("[smessage, news, shard]", subscriber.read());
        subscriber.assertReplies("""
                UNSUBSCRIBE news => [unsubscribe, news, :1]
                UNSUBSCRIBE => [unsubscribe, nil, :1]
                PUNSUBSCRIBE => [punsubscribe, n?ws*, :0]
                SUNSUBSCRIBE other => [sunsubscribe, other, :1]
                """);
        assertEquals(":0", publisher.call("PUBLISH", "news", "again"));
        assertEquals("[sunsubscribe, news, :0]", subscriber.call("SUNSUBSCRIBE"));
    }

    @Test
    void resp2SubscriberIsLimitedToPubSubCommands() throws IOException {
        subscriber.assertReplies("""
                PING => +PONG
                SUBSCRIBE a => [subscribe, a, :1]
                PING => [pong, ]
                PING x => [pong, x]
                GET a => -ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context
                RESET => +RESET
                GET a => nil
                """);
        assertEquals(":0", publisher.call("PUBLISH", "a", "x"));
        subscriber.send(RawClient.command("SUBSCRIBE", "a"));
        subscriber.send(RawClient.command("GET", "a"));
        assertEquals("[subscribe, a, :1]", subscriber.read());
        assertTrue(subscriber.read().startsWith("-ERR Can't execute"));
    }

    @Test
    void resp3SubscriberMayRunAnyCommand() throws IOException {
        assertTrue(subscriber.call("HELLO", 3).startsWith("{"));
        subscriber.assertReplies("""
                SUBSCRIBE a => >[subscribe, a, :1]
                SET k 1 => +OK
                PUBLISH a self => :1
                """);
        assertEquals(">[message, a, self]", subscriber.read());
        subscriber.assertReplies("""
                MULTI => +OK
                UNSUBSCRIBE a => +QUEUED
                PUBLISH a x => +QUEUED
                EXEC => [>[unsubscribe, a, :0], :0]
                PING => +PONG
                """);
    }

    @Test
    void publisherSubscribedToItsChannelGetsTheReplyBeforeTheMessage() throws IOException {
        assertTrue(subscriber.call("HELLO", 3).startsWith("{"));
        assertEquals(">[subscribe, a, :1]", subscriber.call("SUBSCRIBE", "a"));
        String script = "redis.call('incr', 'k'); return redis.call('publish', 'a', 'x')";
        for (int i = 0; i < 100; i++) {
            assertEquals(":1", subscriber.call("EVAL", script, 1, "k"));
            assertEquals(">[message, a, x]", subscriber.read());
            subscriber.assertReplies("MULTI => +OK\nINCR other => +QUEUED\nPUBLISH a y => +QUEUED");
            assertEquals("[:" + (i + 1) + ", :1]", subscriber.call("EXEC"));
            assertEquals(">[message, a, y]", subscriber.read());
        }
    }

    @Test
    void clientReplyOffDoesNotSuppressPubSubMessages() throws IOException {
        subscriber.send(RawClient.command("CLIENT", "REPLY", "OFF"));
        assertEquals("[subscribe, a, :1]", subscriber.call("SUBSCRIBE", "a"));
        assertEquals(":1", publisher.call("PUBLISH", "a", "x"));
        assertEquals("[message, a, x]", subscriber.read());
    }

    /** Otherwise a cache would reload the value that it was told to invalidate. */
    @Test
    void publishedMessageIsDeliveredOnlyAfterEarlierWritesAreVisible() throws IOException {
        assertEquals("[subscribe, a, :1]", subscriber.call("SUBSCRIBE", "a"));
        try (RawClient reader = new RawClient(server.redisPort())) {
            for (int i = 0; i < 100; i++) {
                ByteArrayOutputStream both = new ByteArrayOutputStream();
                both.writeBytes(RawClient.command("SET", "k", i));
                both.writeBytes(RawClient.command("PUBLISH", "a", i));
                publisher.send(both.toByteArray());
                assertEquals("[message, a, " + i + "]", subscriber.read());
                assertEquals(Integer.toString(i), reader.call("GET", "k"));
            }
        }
    }

    @Test
    void messagesPublishedInATransactionAreDeliveredOnlyOnCommit() throws IOException {
        assertEquals("[subscribe, a, :1]", subscriber.call("SUBSCRIBE", "a"));
        publisher.assertReplies("""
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
        assertEquals("[message, a, alone]", subscriber.read());
        assertEquals("[message, a, applied]", subscriber.read());
    }

    @Test
    void luaScriptsCanPublishMessages() throws IOException {
        assertEquals("[subscribe, a, :1]", subscriber.call("SUBSCRIBE", "a"));
        String both = "redis.call('incr', KEYS[1]); return redis.call('publish', 'a', redis.call('get', KEYS[1]))";
        assertEquals(":1", publisher.call("EVAL", both, 1, "k"));
        assertEquals("[message, a, 1]", subscriber.read());
        String endless = "redis.call('publish', 'a', 'never'); while true do redis.call('ping') end";
        assertTrue(publisher.call("EVAL", endless, 0).contains("nothing was written"));
        assertEquals(":1", publisher.call("EVAL", "return redis.call('publish', 'a', 'only')", 0));
        assertEquals("[message, a, only]", subscriber.read());
        assertTrue(
                publisher.call("EVAL", "return redis.call('subscribe', 'a')", 0).contains("not allowed from script"));
        assertTrue(publisher
                .call("EVAL_RO", "return redis.call('publish', 'a', 'x')", 0)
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
        assertEquals("-NOAUTH Authentication required.", subscriber.call("SUBSCRIBE", "a"));
        assertEquals("+OK", subscriber.call("AUTH", reader));
        assertEquals("[psubscribe, *, :1]", subscriber.call("PSUBSCRIBE", "*"));
        assertEquals("+OK", publisher.call("AUTH", all));
        assertEquals(":0", publisher.call("PUBLISH", "a", "secret"));
        assertEquals("+OK", publisher.call("SELECT", "orders"));
        assertEquals(":1", publisher.call("PUBLISH", "a", "order"));
        assertEquals("[pmessage, *, a, order]", subscriber.read());
        try (RawClient everywhere = new RawClient(server.redisPort());
                RawClient tenant = new RawClient(server.redisPort())) {
            everywhere.assertReplies("AUTH " + all + " => +OK\nPSUBSCRIBE a* => [psubscribe, a*, :1]");
            tenant.assertReplies("AUTH " + own + " => +OK");
            // Nor may the tenant publish in the namespace of the client that subscribes to everything.
            tenant.assertReplies("""
                    PUBLISH a mine => :1
                    PUBSUB NUMPAT => :1
                    SELECT default => +OK
                    PUBLISH a x => -NOPERM*
                    SUBSCRIBE a => -NOPERM*
                    """);
            assertEquals("[pmessage, *, a, mine]", subscriber.read());
            publisher.assertReplies("PUBLISH a all => :2");
            assertEquals("[pmessage, a*, a, all]", everywhere.read());
            tenant.assertReplies("AUTH " + reader + " => +OK\nPUBLISH a x => -NOPERM*");
        }
    }

    @Test
    void slowSubscriberIsDisconnectedWithoutBlockingOthers() throws Exception {
        assertEquals("[subscribe, a, :1]", subscriber.call("SUBSCRIBE", "a"));
        try (RawClient slow = new RawClient(server.redisPort())) {
            assertEquals("[subscribe, a, :1]", slow.call("SUBSCRIBE", "a"));
            String text = "x".repeat(1 << 20);
            long maxMessages = 2 + 2 * (Subscriber.MAX_BACKLOG_BYTES >> 20);
            int received = 0;
            // The OS socket buffers of the slow subscriber add to the limit.
            for (boolean connected = true; connected; received++) {
                assertTrue(received < maxMessages + 100, "the slow subscriber was never disconnected");
                CompletableFuture<String> next = CompletableFuture.supplyAsync(() -> read(subscriber));
                connected = publisher.call("PUBLISH", "a", text).equals(":2");
                assertEquals("[message, a, " + text + "]", next.get());
            }
            assertTrue(received > Subscriber.MAX_BACKLOG_BYTES >> 20);
            assertThrows(
                    Throwable.class,
                    () -> { // possibly in the middle of a message
                        while (true) {
                            slow.read();
                        }
                    });
        }
    }

    /** The messages exceed the socket's buffers, so the commands arrive while one of them is partly sent. */
    @Test
    void commandRepliesAreNotInterleavedWithALargePubSubMessage() throws IOException {
        assertTrue(subscriber.call("HELLO", 3).startsWith("{"));
        assertEquals(">[subscribe, a, :1]", subscriber.call("SUBSCRIBE", "a"));
        String text = "x".repeat(1 << 20);
        int count = (int) Math.min(12, Subscriber.MAX_BACKLOG_BYTES >> 21);
        for (int i = 0; i < count; i++) {
            assertEquals(":1", publisher.call("PUBLISH", "a", text));
            subscriber.send(RawClient.command("INCR", "k"));
        }
        int replies = 0;
        for (int i = 0; i < 2 * count; i++) {
            String next = subscriber.read();
            assertTrue(next.equals(next.startsWith(":") ? ":" + ++replies : ">[message, a, " + text + "]"));
        }
        assertEquals(count, replies);
        assertEquals(":1", publisher.call("PUBLISH", "a", "last"));
        assertEquals(">[message, a, last]", subscriber.read());
        assertEquals("+PONG", subscriber.call("PING"));
    }

    private static String read(RawClient client) {
        try {
            return client.read();
        } catch (IOException e) {
            return e.toString();
        }
    }
}
