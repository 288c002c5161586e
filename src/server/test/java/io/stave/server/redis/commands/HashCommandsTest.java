package io.stave.server.redis.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.redis.RawClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the hash commands, and how other commands treat hashes, from the client's point of view. */
class HashCommandsTest {

    private static final String WRONG = "-WRONGTYPE Operation against a key holding the wrong kind of value";

    @TempDir
    static Path directory;

    private static Server server;
    private RawClient client;

    @BeforeAll
    static void start() {
        server = TestServer.in(directory).start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @BeforeEach
    void connect() throws IOException {
        client = new RawClient(server.redisPort());
        assertEquals("+OK", client.call("FLUSHALL"));
    }

    @AfterEach
    void leave() throws IOException {
        client.close();
    }

    @Test
    void hashCommandsSetGetAndDeleteFields() throws IOException {
        client.assertReplies("""
                HSET h a 1 b 2 => :2
                HSET h a 3 c 4 c 5 => :1
                HSET h a => -ERR wrong number of arguments for 'hset' command
                HSET h a 1 b => -ERR wrong number of arguments for 'hset' command
                HMSET h a 1 b => -ERR wrong number of arguments for 'hmset' command
                HMSET h d 6 => +OK
                HSETNX h a 9 => :0
                HSETNX h e 7 => :1
                HGET h a => 3
                HGET h none => nil
                HGET none a => nil
                HMGET h c none a c => [5, nil, 3, 5]
                HMGET none a b => [nil, nil]
                HGETALL h => [a, 3, b, 2, c, 5, d, 6, e, 7]
                HGETALL none => []
                HKEYS h => [a, b, c, d, e]
                HVALS h => [3, 2, 5, 6, 7]
                HLEN h => :5
                HLEN none => :0
                HSET h f hello => :1
                HSTRLEN h f => :5
                HSTRLEN h none => :0
                HEXISTS h f => :1
                HEXISTS h none => :0
                HDEL h a f f none => :2
                HDEL none a => :0
                HDEL h b c d e => :4
                EXISTS h => :0
                HSET h  => -ERR wrong number of arguments for 'hset' command
                """);
    }

    @Test
    void hincrbyAndHincrbyfloatUpdateNumericFields() throws IOException {
        client.assertReplies("""
                HINCRBY h n 5 => :5
                HINCRBY h n -7 => :-2
                HINCRBY h n x => -ERR value is not an integer or out of range
                HSET h text x max 9223372036854775807 => :2
                HINCRBY h text 1 => -ERR hash value is not an integer
                HINCRBY h max 1 => -ERR increment or decrement would overflow
                HINCRBYFLOAT h n 2.5 => 0.5
                HINCRBYFLOAT h new 1e2 => 100
                HINCRBYFLOAT h text 1 => -ERR hash value is not a float
                HINCRBYFLOAT h n x => -ERR value is not a valid float
                HINCRBYFLOAT h n inf => -ERR value is NaN or Infinity
                HGETALL h => [n, 0.5, text, x, max, 9223372036854775807, new, 100]
                """);
    }

    @Test
    void genericKeyCommandsWorkOnHashes() throws IOException {
        client.assertReplies("""
                HSET h a 1 => :1
                SET s 1 => +OK
                TYPE h => +hash
                TYPE s => +string
                OBJECT ENCODING h => listpack
                RENAME h moved => +OK
                COPY moved copy => :1
                HSET copy a 2 => :0
                HGET moved a => 1
                SCAN 0 TYPE hash => [0, [copy, moved]]
                SCAN 0 TYPE string => [0, [s]]
                SCAN 0 TYPE list => [0, []]
                EXPIRE copy 100 => :1
                HSET copy b 1 => :1
                TTL copy => :~100
                PERSIST copy => :1
                DEL copy => :1
                SET moved text => +OK
                GET moved => text
                """);
        assertEquals(":1", client.call("HSET", "long", "a", "x".repeat(65)));
        assertEquals("hashtable", client.call("OBJECT", "ENCODING", "long"));
    }

    @Test
    void wrongTypeIsRejectedAndLeavesTheValueUnchanged() throws IOException {
        String before = "[a, 1]";
        assertEquals(":1", client.call("HSET", "h", "a", "1"));
        assertEquals("+OK", client.call("SET", "s", "1"));
        for (String command : """
                GET h
                GETSET h x
                GETDEL h
                GETEX h
                GETEX h EX 1
                GETEX h PERSIST
                SET h x GET
                SET h x XX GET
                SET h x NX GET
                STRLEN h
                GETRANGE h 0 1
                SETRANGE h 0 x
                APPEND h x
                INCR h
                INCRBYFLOAT h 1
                HSET s a 1
                HMSET s a 1
                HSETNX s a 1
                HGET s a
                HMGET s a
                HGETALL s
                HKEYS s
                HVALS s
                HLEN s
                HSTRLEN s a
                HEXISTS s a
                HDEL s a
                HINCRBY s a 1
                HINCRBYFLOAT s a 1
                HRANDFIELD s
                HRANDFIELD s 2
                HSCAN s 0""".split("\n")) {
            assertEquals(WRONG, client.call((Object[]) command.split(" ")), command);
            assertEquals(before, client.call("HGETALL", "h"), command);
            assertEquals("1", client.call("GET", "s"), command);
        }
        assertEquals(":-1", client.call("TTL", "h"));
        assertEquals("[nil, 1]", client.call("MGET", "h", "s"));
        assertEquals(":0", client.call("SETNX", "h", "x"));
    }

    @Test
    void hashesWorkInTransactionsAndResp3() throws IOException {
        client.assertReplies("""
                WATCH h => +OK
                MULTI => +OK
                HSET h a 1 b 2 => +QUEUED
                HINCRBY h a 1 => +QUEUED
                HGETALL h => +QUEUED
                GET h => +QUEUED
                HSCAN h 0 => +QUEUED
                EXEC => [:2, :2, [a, 2, b, 2], -WRONGTYPE*
                WATCH h => +OK
                HSET h a 1 => :0
                MULTI => +OK
                HDEL h a => +QUEUED
                EXEC => nil[]
                HELLO 3 => {server*
                HGETALL h => {a=1, b=2}
                HGETALL none => {}
                HGET h none => nil3
                HRANDFIELD h 5 => [a, b]
                HRANDFIELD h 5 WITHVALUES => [[a, 1], [b, 2]]
                HELLO 2 => [server*
                HRANDFIELD h 5 WITHVALUES => [a, 1, b, 2]
                """);
    }

    @Test
    void hrandfieldReturnsRandomFields() throws IOException {
        client.assertReplies("""
                HRANDFIELD none => nil
                HRANDFIELD none 3 => []
                HSET h a 1 b 2 c 3 d 4 => :4
                HRANDFIELD h 0 => []
                HRANDFIELD h x => -ERR value is not an integer or out of range
                HRANDFIELD h 1 WITH => -ERR syntax error
                HRANDFIELD h -9223372036854775808 => -ERR value is out of range*
                """);
        Set<String> seen = new HashSet<>();
        while (seen.size() < 4) { // every field must be picked eventually
            seen.add(client.call("HRANDFIELD", "h"));
        }
        assertEquals(Set.of("a", "b", "c", "d"), seen);
        for (int i = 0; i < 20; i++) {
            List<String> two = List.of(client.call("HRANDFIELD", "h", "2")
                    .replaceAll("[\\[\\]]", "")
                    .split(", "));
            assertEquals(2, Set.copyOf(two).size());
            assertEquals(10, client.call("HRANDFIELD", "h", "-10").split(", ").length);
        }
    }

    @Test
    void hscanReturnsAllFieldsAtOnce() throws IOException {
        client.assertReplies("""
                HSET h name lamp age 42 nick A => :3
                HSCAN h 0 => [0, [name, lamp, age, 42, nick, A]]
                HSCAN h 0 MATCH n* COUNT 1 => [0, [name, lamp, nick, A]]
                HSCAN h 17 => [0, []]
                HSCAN none 0 => [0, []]
                HSCAN h x => -ERR invalid cursor
                HSCAN h 0 COUNT 0 => -ERR syntax error
                HSCAN h 0 MATCH => -ERR syntax error
                """);
        assertTrue(client.call("HSCAN", "h", "0", "MATCH", "x".repeat(2_000)).startsWith("-ERR field pattern"));
    }

    @Test
    void hashIsLimitedBySizeNotFieldCount() throws IOException {
        byte[] large = new byte[1_000_000];
        assertEquals(":1", client.call("HSET", "h", "large", large));
        String error = client.call("HSET", "h", "more", new byte[50_000]);
        assertTrue(error.startsWith("-ERR the hash would exceed 1048576 bytes"), error);
        assertEquals(":1", client.call("HLEN", "h"));
        assertTrue(client.call("HSET", "h", "more", new byte[2_000_000]).startsWith("-ERR string exceeds"));

        Object[] words = new Object[2 + 2 * 50_000];
        Arrays.setAll(words, i -> i == 0 ? "HSET" : i == 1 ? "many" : Integer.toString(i / 2, 36));
        assertEquals(":50000", client.call(words));
        assertEquals(":50000", client.call("HLEN", "many"));
        words[0] = "HDEL";
        assertEquals(":50000", client.call(words));
        assertEquals(":0", client.call("EXISTS", "many"));
    }
}
