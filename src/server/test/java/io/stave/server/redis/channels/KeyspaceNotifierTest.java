package io.stave.server.redis.channels;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.redis.RawClient;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests keyspace notifications. */
@Tag("long")
class KeyspaceNotifierTest {

    @TempDir
    private Path directory;

    private Server server;
    private RawClient subscriber;
    private RawClient client;

    @BeforeEach
    void start() throws IOException {
        server = TestServer.in(directory).start();
        subscriber = new RawClient(server.redisPort());
        client = new RawClient(server.redisPort());
    }

    @AfterEach
    void stop() throws IOException {
        subscriber.close();
        client.close();
        server.close();
    }

    private void assertEvent(String channel, String text) throws IOException {
        assertEquals("[pmessage, __key*, " + channel + ", " + text + "]", subscriber.read());
    }

    @Test
    void eachWriteCommandEmitsItsKeyspaceEvent() throws IOException {
        client.assertReplies("""
                CONFIG GET notify-keyspace-events => [notify-keyspace-events, ]
                SET silent 1 => +OK
                CONFIG SET notify-keyspace-events EA => +OK
                CONFIG GET notify-keyspace-events => [notify-keyspace-events, AE]
                CONFIG SET notify-keyspace-events En => -ERR CONFIG SET failed*
                """);
        assertEquals("[psubscribe, __key*, :1]", subscriber.call("PSUBSCRIBE", "__key*"));
        String[][] commands = {
            {"SET a 1", "set"},
            {"SET a 1 EX 100", "set expire"},
            {"SET a 1 NX", ""},
            {"INCRBY a 2", "incrby"},
            {"INCRBYFLOAT a 0.5", "incrbyfloat"},
            {"APPEND a x", "append"},
            {"SETRANGE a 1 y", "setrange"},
            {"EXPIRE a 100", "expire"},
            {"PERSIST a", "persist"},
            {"GETDEL a", "del"},
            {"DEL a", ""},
            {"MSET a 1", "set"},
            {"EXPIRE a -1", "del"},
            {"HSET a f 1 g 1", "hset"},
            {"HINCRBY a f 1", "hincrby"},
            {"HDEL a x", ""},
            {"HDEL a f", "hdel"},
            {"HDEL a g", "hdel del"},
        };
        for (String[] command : commands) {
            assertTrue(!client.call((Object[]) command[0].split(" ")).startsWith("-"), command[0]);
            for (String event : command[1].split(" ")) {
                if (!event.isEmpty()) {
                    assertEvent("__keyevent@0__:" + event, "a");
                }
            }
        }
        client.assertReplies("""
                CONFIG SET notify-keyspace-events Kg => +OK
                SELECT 3 => +OK
                SET a 1 => +OK
                RENAME a b => +OK
                COPY b c => :1
                MOVE b 4 => :1
                """);
        assertEvent("__keyspace@3__:a", "rename_from");
        assertEvent("__keyspace@3__:b", "rename_to");
        assertEvent("__keyspace@3__:c", "copy_to");
        assertEvent("__keyspace@3__:b", "move_from");
        assertEvent("__keyspace@4__:b", "move_to");
    }

    @Test
    void flushEmitsNoKeyspaceEventPerKey() throws IOException {
        client.assertReplies("CONFIG SET notify-keyspace-events Eg => +OK");
        assertEquals("[psubscribe, __key*, :1]", subscriber.call("PSUBSCRIBE", "__key*"));
        client.assertReplies("""
                MSET a 1 b 2 => +OK
                FLUSHDB => +OK
                SET c 3 => +OK
                FLUSHALL => +OK
                DBSIZE => :0
                SET last 4 => +OK
                DEL last => :1
                """);
        assertEvent("__keyevent@0__:del", "last");
    }

    @Test
    void keysWrittenBeforeEventsWereEnabledEmitExpiryEvents() throws IOException {
        assertEquals("[psubscribe, __key*, :1]", subscriber.call("PSUBSCRIBE", "__key*"));
        client.assertReplies("SET soon 1 PX 4000 => +OK");
        client.assertReplies("CONFIG SET notify-keyspace-events Ex => +OK");
        assertEvent("__keyevent@0__:expired", "soon");
    }

    @Test
    void expiryEventsAreEmittedAfterARestart() throws IOException {
        client.assertReplies("""
                SET before 1 PX 10000 => +OK
                CONFIG SET notify-keyspace-events Ex => +OK
                """);
        stop();
        start();
        client.assertReplies("""
                CONFIG GET notify-keyspace-events => [notify-keyspace-events, xE]
                SET longer 1 PX 4000 => +OK
                SET longer 2 EX 100 => +OK
                SET gone 1 PX 4000 => +OK
                DEL gone => :1
                """);
        assertEquals("[psubscribe, __key*, :1]", subscriber.call("PSUBSCRIBE", "__key*"));
        long earliest = System.currentTimeMillis() + 500;
        assertEquals("+OK", client.call("SET", "soon", 1, "PX", 500));
        assertEvent("__keyevent@0__:expired", "soon");
        assertTrue(System.currentTimeMillis() >= earliest, "the key must not expire early");
        assertEvent("__keyevent@0__:expired", "before");
    }
}
