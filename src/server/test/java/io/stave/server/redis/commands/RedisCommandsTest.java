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

/** Tests each Redis command from the client's point of view. */
class RedisCommandsTest {

    @TempDir
    static Path directory;

    private static Server server;
    private RawClient client;

    @BeforeAll
    static void start() {
        server = TestServer.in(directory).maxConnections(1_000).start();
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
    void stringCommandsBehaveAsInRedis() throws IOException {
        client.assertReplies("""
                GET a => nil
                SET a 1 => +OK
                GET a => 1
                get a => 1
                SETNX a 2 => :0
                SETNX b 2 => :1
                GETSET a 3 => 1
                GETDEL a => 3
                GETDEL a => nil
                MSET a 1 b 2 c 3 => +OK
                MSET a 1 b => -ERR wrong number of arguments for 'mset' command
                MGET a x c => [1, nil, 3]
                MSETNX x 1 a 2 => :0
                GET x => nil
                MSETNX x 1 y 2 => :1
                APPEND a 234 => :4
                APPEND new text => :4
                STRLEN a => :4
                STRLEN none => :0
                GETRANGE a 1 -2 => 23
                GETRANGE a -100 100 => 1234
                GETRANGE a 3 1 =>
                SUBSTR a 0 0 => 1
                SETRANGE a 6 xy => :8
                GET a => 1234\0\0xy
                SETRANGE none 5000000000 x => -ERR string exceeds maximum allowed size*
                SETRANGE none -1 x => -ERR offset is out of range
                """);
    }

    @Test
    void setSupportsConditionAndExpiryOptions() throws IOException {
        client.assertReplies("""
                SET a 1 XX => nil
                SET a 1 NX => +OK
                SET a 2 NX => nil
                SET a 2 NX GET => 1
                SET a 2 XX GET => 1
                SET a 3 EX 100 => +OK
                TTL a => :~100
                SET a 4 KEEPTTL => +OK
                TTL a => :~100
                SET a 5 => +OK
                TTL a => :-1
                SET a 6 PXAT 4102444800000 => +OK
                PEXPIRETIME a => :4102444800000
                SET a 6 EXAT 4102444800 => +OK
                EXPIRETIME a => :4102444800
                SET a 7 PXAT 1 => +OK
                GET a => nil
                SET a 1 EX 0 => -ERR invalid expire time in 'set' command
                SET a 1 EX x => -ERR value is not an integer or out of range
                SET a 1 EX 1 PX 1 => -ERR syntax error
                SET a 1 NX XX => -ERR syntax error
                SET a 1 EX => -ERR syntax error
                SETEX a 100 1 => +OK
                PSETEX a 100000 1 => +OK
                TTL a => :~100
                SETEX a -1 1 => -ERR invalid expire time in 'setex' command
                """);
    }

    @Test
    void incrAndDecrCommandsBehaveAsInRedis() throws IOException {
        client.assertReplies("""
                INCR a => :1
                INCRBY a 10 => :11
                DECR a => :10
                DECRBY a 20 => :-10
                INCRBYFLOAT a 0.5 => -9.5
                INCR a => -ERR value is not an integer or out of range
                INCRBYFLOAT a x => -ERR value is not a valid float
                INCRBYFLOAT a +inf => -ERR increment would produce NaN or Infinity
                SET a 9223372036854775807 => +OK
                INCR a => -ERR increment or decrement would overflow
                DECRBY a -9223372036854775808 => -ERR decrement would overflow
                INCRBY a 1x => -ERR value is not an integer or out of range
                """);
    }

    @Test
    void keyAndExpiryCommandsBehaveAsInRedis() throws IOException {
        client.assertReplies("""
                MSET a 1 b 2 c 3 => +OK
                EXISTS a a x => :2
                EXISTS a => :1
                TOUCH a b x => :2
                TYPE a => +string
                TYPE x => +none
                DEL a x => :1
                UNLINK b => :1
                RENAME c d => +OK
                RENAME c d => -ERR no such key
                SET e 1 => +OK
                RENAMENX d e => :0
                RENAMENX d f => :1
                COPY f e => :0
                COPY f e REPLACE => :1
                COPY f g DB 7 => :1
                COPY f f => -ERR source and destination objects are the same
                MOVE f 7 => :1
                DBSIZE => :1
                TTL x => :-2
                TTL e => :-1
                EXPIRE e 100 XX => :0
                EXPIRE e 100 GT => :0
                EXPIRE e 100 NX => :1
                EXPIRE e 200 GT => :1
                EXPIRE e 300 LT => :0
                EXPIRE e 150 XX LT => :1
                TTL e => :~150
                EXPIRE e 1 NX GT => -ERR NX and XX, GT or LT options at the same time are not compatible
                EXPIRE e 1 YY => -ERR Unsupported option YY
                EXPIREAT e 4102444800 => :1
                PEXPIREAT e 4102444800000 => :1
                EXPIRETIME e => :4102444800
                GETEX e PERSIST => 3
                TTL e => :-1
                GETEX e EX 100 => 3
                PERSIST e => :1
                PERSIST e => :0
                PEXPIRE e -1 => :1
                GET e => nil
                EXPIRE e 1 => :0
                EXPIRE e 9223372036854775807 => -ERR invalid expire time in 'expire' command
                """);
    }

    @Test
    void keyIsGoneWhenItExpires() throws IOException {
        assertEquals("+OK", client.call("SET", "a", "1", "PX", "1"));
        while (!client.call("GET", "a").equals("nil")) {
            Thread.onSpinWait();
        }
        assertEquals(":0", client.call("DBSIZE"));
    }

    @Test
    void multiMegabyteValuesCanBeSetAndRead() throws IOException {
        String text = "0123456789abcdef".repeat(200_000);
        assertEquals("+OK", client.call("SET", "a", text, "EX", "100"));
        assertEquals(":" + text.length(), client.call("STRLEN", "a"));
        assertTrue(client.call("MGET", "a", "b", "a").equals("[" + text + ", nil, " + text + "]"));
        assertEquals(text.substring(1_048_570, 1_048_581), client.call("GETRANGE", "a", "1048570", "1048580"));
        client.assertReplies("""
                APPEND a x => -ERR string exceeds maximum allowed size*
                SET a 1 NX => nil
                TTL a => :~100
                """);
        assertTrue(client.call("GETSET", "a", "short").equals(text));
        assertEquals("short", client.call("GET", "a"));
    }

    @Test
    void mgetThatWouldExhaustMemoryIsRejected() throws IOException {
        assertEquals("+OK", client.call("SET", "a", "v".repeat(1_000_000)));
        Object[] words = new Object[100];
        Arrays.fill(words, "a");
        words[0] = "MGET";
        assertTrue(client.call(words).startsWith("-ERR the values total more than"));
        assertEquals("+PONG", client.call("PING"));
    }

    @Test
    void scanAndKeysReturnAllMatchingKeys() throws IOException {
        Set<String> keys = new HashSet<>();
        for (int i = 0; i < 95; i++) {
            assertEquals("+OK", client.call("SET", "key" + i, "1"));
            keys.add("key" + i);
        }
        Set<String> found = new HashSet<>();
        String cursor = "0";
        do {
            String[] reply = client.call("SCAN", cursor, "COUNT", "10", "MATCH", "k*")
                    .replaceAll("[\\[\\]]", "")
                    .split(", ");
            cursor = reply[0];
            found.addAll(List.of(reply).subList(1, reply.length));
        } while (!cursor.equals("0"));
        assertEquals(keys, found);
        String elsewhere = client.call("SCAN", "0", "COUNT", "10").replaceAll("\\[|,.*", "");
        client.assertReplies("SELECT 5 => +OK\nSCAN " + elsewhere + " => -ERR invalid cursor*\nSELECT 0 => +OK\n");
        client.assertReplies("""
                KEYS key9? => [key90, key91, key92, key93, key94]
                KEYS *[12]1 => [key11, key21]
                SCAN 0 TYPE list => [0, []]
                SCAN x => -ERR invalid cursor
                SCAN 12345 => -ERR invalid cursor*
                SCAN 0 COUNT 0 => -ERR syntax error
                DBSIZE => :95
                """);
        assertTrue(keys.contains(client.call("RANDOMKEY")));
        client.assertReplies("""
                FLUSHDB => +OK
                RANDOMKEY => nil
                """);
    }

    @Test
    void multiExecAndDiscardBehaveAsInRedis() throws IOException {
        client.assertReplies("""
                MULTI => +OK
                SET a 1 => +QUEUED
                INCR a => +QUEUED
                GET a => +QUEUED
                INCRBY a x => +QUEUED
                MGET a b => +QUEUED
                PING => +QUEUED
                MULTI => -ERR MULTI calls can not be nested
                WATCH a => -ERR WATCH inside MULTI is not allowed
                EXEC => [+OK, :2, 2, -ERR value is not an integer or out of range, [2, nil], +PONG]
                EXEC => -ERR EXEC without MULTI
                DISCARD => -ERR DISCARD without MULTI
                MULTI => +OK
                SET a 5 => +QUEUED
                DISCARD => +OK
                GET a => 2
                MULTI => +OK
                SET a 5 => +QUEUED
                NONE a => -ERR unknown command 'NONE', with args beginning with: 'a'*
                EXEC => -EXECABORT Transaction discarded because of previous errors.
                MULTI => +OK
                DBSIZE => -ERR Command not allowed inside a transaction
                EXEC => -EXECABORT Transaction discarded because of previous errors.
                MULTI => +OK
                EXEC => []
                GET a => 2
                """);
    }

    @Test
    void execAbortsIfAWatchedKeyChanged() throws IOException {
        client.assertReplies("""
                WATCH a b => +OK
                MULTI => +OK
                SET c 1 => +QUEUED
                EXEC => [+OK]
                WATCH a c => +OK
                SET c 1 => +OK
                MULTI => +OK
                SELECT 5 => +QUEUED
                SET c 2 => +QUEUED
                EXEC => nil[]
                GET c => 1
                WATCH new => +OK
                SET new 1 => +OK
                WATCH new => +OK
                MULTI => +OK
                EXEC => nil[]
                WATCH c => +OK
                SET c 3 => +OK
                WATCH c => +OK
                MULTI => +OK
                EXEC => nil[]
                WATCH c => +OK
                SET c 3 => +OK
                UNWATCH => +OK
                MULTI => +OK
                EXEC => []
                """);
    }

    @Test
    void selectSwitchesBetweenIsolatedNamespaces() throws IOException {
        client.assertReplies("""
                SET a 0 => +OK
                SELECT 5 => +OK
                GET a => nil
                SET a 5 => +OK
                SELECT shop => +OK
                SET a shop => +OK
                SELECT 0 => +OK
                GET a => 0
                SELECT default => +OK
                GET a => 0
                SELECT a/b => -ERR a namespace must have*
                SELECT -1 => -ERR DB index is out of range
                SELECT 5 => +OK
                FLUSHDB => +OK
                SELECT shop => +OK
                GET a => shop
                FLUSHALL => +OK
                GET a => nil
                """);
    }

    /** Several clients parse these fields as numbers and fail if one is missing. */
    @Test
    void clientInfoHasAllNumericRedisFields() throws IOException {
        String line = client.call("CLIENT", "INFO");
        for (String name : ("id age idle db sub psub ssub multi qbuf qbuf-free argv-mem multi-mem rbs rbp obl oll omem "
                        + "tot-mem redir resp")
                .split(" ")) {
            assertTrue(line.matches("(?s)(.* )?" + name + "=-?\\d+[ \n].*"), name + " in " + line);
        }
    }

    @Test
    void connectionSetupCommandsOfClientLibrariesAreSupported() throws IOException {
        client.assertReplies("""
                PING => +PONG
                PING hello => hello
                ECHO hello => hello
                HELLO 4 => -NOPROTO unsupported protocol version
                HELLO x => -ERR Protocol version is not an integer or out of range
                HELLO 2 SETNAME me => [server, redis, version, 7.2.4, proto, :2, id, :*
                CLIENT GETNAME => me
                CLIENT SETINFO lib-name test => +OK
                CLIENT SETINFO lib-ver 1.0 => +OK
                CLIENT INFO => id=*
                CLIENT LIST => id=*
                CLIENT MAINT_NOTIFICATIONS ON => -ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.
                CLIENT HELP => [+CLIENT <subcommand>*
                OBJECT help => [+OBJECT <subcommand>*
                MEMORY HELP => [+MEMORY <subcommand>*
                CLIENT HELP me => -ERR unknown subcommand*
                CLIENT TRACKING ON => -ERR unknown subcommand*
                CLIENT SETNAME a\tb => -ERR Client names cannot contain*
                AUTH secret => -ERR AUTH <password> called without any password configured*
                AUTH default secret => +OK
                READONLY => +OK
                GET none => nil
                DBSIZE => :0
                READWRITE => +OK
                ASKING => +OK
                WAIT 0 100 => :0
                WAIT 1 0 => :0
                WAIT 1 -1 => -ERR timeout is negative
                ROLE => [master, :0, []]
                CONFIG GET nothing => []
                CONFIG GET maxmemory => [maxmemory, 0]
                CONFIG SET maxmemory 1 => -ERR CONFIG SET failed*
                CONFIG SET nothing 1 => -ERR Unknown option*
                CONFIG RESETSTAT => +OK
                COMMAND INFO get none => [[get, :2, [+readonly], :1, :1, :1, [], [], [], []], nil[]]
                COMMAND GETKEYS MSET a 1 b 2 => [a, b]
                COMMAND GETKEYS OBJECT HELP => -ERR Invalid arguments specified for command
                COMMAND DOCS none => []
                CLUSTER SLOTS => -ERR This instance has cluster support disabled
                FUNCTION FLUSH => +OK
                OBJECT ENCODING a => nil
                GET => -ERR wrong number of arguments for 'get' command
                LPUSH a 1 => -ERR unknown command 'LPUSH', with args beginning with: 'a' '1'*
                RESET => +RESET
                CLIENT GETNAME => nil
                """);
        assertTrue(client.call("INFO").contains("redis_version:7.2.4\r\n"));
        assertEquals(":" + client.call("COMMAND", "LIST").split(", ").length, client.call("COMMAND", "COUNT"));
    }

    @Test
    void resp3RepliesUseResp3NullMapAndVerbatimTypes() throws IOException {
        client.assertReplies("""
                HELLO 3 => {server=redis, version=7.2.4, proto=:3, id=:*
                GET none => nil3
                CONFIG GET maxmemory => {maxmemory=0}
                INFO server => txt:# Server*
                MULTI => +OK
                GET none => +QUEUED
                EXEC => [nil3]
                HELLO 2 => [server, redis*
                GET none => nil
                """);
    }

    @Test
    void clientReplyOffAndSkipSuppressReplies() throws IOException {
        client.send(RawClient.command("CLIENT", "REPLY", "OFF"));
        client.send(RawClient.command("SET", "a", "1"));
        assertEquals("+OK", client.call("CLIENT", "REPLY", "ON"));
        client.send(RawClient.command("CLIENT", "REPLY", "SKIP"));
        client.send(RawClient.command("SET", "a", "2"));
        assertEquals("2", client.call("GET", "a"));
        for (String silent : new String[] {"CLIENT REPLY OFF", "CLIENT REPLY SKIP", "PING", "PING"}) {
            client.send(RawClient.command((Object[]) silent.split(" ")));
        }
        assertEquals("+RESET", client.call("RESET"));
    }
}
