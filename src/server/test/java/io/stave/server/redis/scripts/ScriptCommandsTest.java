package io.stave.server.redis.scripts;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.redis.RawClient;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Tests Lua scripting from the client's point of view. */
@Tag("long")
class ScriptCommandsTest {

    private static final String SUM = "return ARGV[1] + ARGV[2]";
    private static final String SUM_DIGEST = CompiledScript.digest(SUM.getBytes(StandardCharsets.US_ASCII));

    @TempDir
    private Path directory;

    private Server server;
    private RawClient client;

    @BeforeEach
    void start() throws IOException {
        server = TestServer.in(directory).start();
        client = new RawClient(server.redisPort());
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        server.close();
    }

    private void restart() throws IOException {
        stop();
        start();
    }

    private String eval(String script, Object... more) throws IOException {
        List<Object> words = new ArrayList<>(List.of("EVAL", script));
        words.addAll(more.length == 0 ? List.of(0) : List.of(more));
        return client.call(words.toArray());
    }

    @Test
    void scriptRepliesMatchRedis() throws IOException {
        List<Executable> checks = new ArrayList<>();
        try (InputStream file = ScriptCommandsTest.class.getResourceAsStream("replies.txt")) {
            for (String line : new String(file.readAllBytes(), StandardCharsets.ISO_8859_1)
                    .lines()
                    .skip(1)
                    .toList()) {
                int end = line.lastIndexOf(" => ");
                String script = line.substring(0, end);
                String reply = eval(script, 2, "key1", "key2", "arg1", "arg2")
                        .replaceFirst(" script: [0-9a-f]{40}, on @user_script:1\\.$", " script: *");
                checks.add(() -> assertEquals(line.substring(end + " => ".length()), reply, script));
            }
        }
        assertTrue(checks.size() > 100);
        assertAll(checks);
    }

    @Test
    void onlyScriptsAddedWithScriptLoadSurviveARestart() throws IOException {
        assertEquals("-NOSCRIPT No matching script. Please use EVAL.", client.call("EVALSHA", SUM_DIGEST, 0, 1, 2));
        assertEquals("[:0]", client.call("SCRIPT", "EXISTS", SUM_DIGEST));
        assertEquals(SUM_DIGEST, client.call("SCRIPT", "LOAD", SUM));
        assertEquals("[:1, :0]", client.call("SCRIPT", "EXISTS", SUM_DIGEST, "x"));
        assertEquals(":3", client.call("EVALSHA", SUM_DIGEST.toUpperCase(java.util.Locale.ROOT), 0, 1, 2));
        assertEquals(":5", eval("return 5"));
        String other = CompiledScript.digest("return 5".getBytes(StandardCharsets.US_ASCII));
        assertEquals(":5", client.call("EVALSHA_RO", other, 0));
        restart();
        assertEquals(":3", client.call("EVALSHA", SUM_DIGEST, 0, 1, 2));
        assertTrue(client.call("EVALSHA", other, 0).startsWith("-NOSCRIPT"));
        assertEquals("+OK", client.call("SCRIPT", "FLUSH"));
        assertEquals("[:0]", client.call("SCRIPT", "EXISTS", SUM_DIGEST));
    }

    @Test
    void oldestScriptsAreEvictedWhenTheScriptCacheIsFull() throws IOException {
        String comment = "-- " + "x".repeat(300_000);
        List<String> digests = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            digests.add(client.call("SCRIPT", "LOAD", "return " + i + comment));
        }
        restart();
        assertEquals(
                "[:0, :1, :1, :1]",
                client.call("SCRIPT", "EXISTS", digests.get(0), digests.get(1), digests.get(2), digests.get(3)));
    }

    @Test
    void malformedEvalAndScriptCommandsAreRejected() throws IOException {
        client.assertReplies("""
                EVAL x => -ERR wrong number of arguments for 'eval' command
                EVAL x 1 => -ERR Number of keys can't be greater than number of args
                EVAL x -1 => -ERR Number of keys can't be negative
                EVAL x y => -ERR value is not an integer or out of range
                EVAL x 0 => -ERR Error compiling script (new function): user_script:1: '=' expected near '<eof>'
                SCRIPT LOAD x => -ERR Error compiling script*
                SCRIPT FLUSH NOW => -ERR SCRIPT FLUSH only support SYNC|ASYNC option
                SCRIPT KILL => -NOTBUSY No scripts in execution right now.
                SCRIPT WHAT => -ERR unknown subcommand*
                """);
        assertTrue(eval("#!lua x=y\nreturn 1").contains("Unknown lua shebang option"));
        assertTrue(eval("#!sh\nreturn 1").contains("Unexpected engine in script shebang"));
        assertTrue(eval("#!lua flags=what\nreturn 1").contains("Unexpected flag in script shebang"));
        assertEquals(":1", eval("#!lua\nreturn 1"));
    }

    @Test
    void readOnlyScriptsCannotWrite() throws IOException {
        String set = "return redis.call('set', KEYS[1], 1)";
        assertTrue(client.call("EVAL_RO", set, 1, "a").startsWith("-ERR Write commands are not allowed"));
        assertTrue(eval("#!lua flags=no-writes\n" + set, 1, "a").startsWith("-ERR Write commands are not allowed"));
        assertEquals("nil", client.call("EVAL_RO", "return redis.call('get', KEYS[1])", 1, "a"));
        assertEquals("nil", client.call("GET", "a"));
    }

    /** As in Redis, writes made before an error persist. A script aborted by a limit writes nothing. */
    @Test
    void scriptWritesPersistAfterAnErrorButNotAfterExceedingALimit() throws IOException {
        assertTrue(eval("redis.call('set', KEYS[1], 1) error('x')", 1, "a").startsWith("-ERR user_script:1: x"));
        assertEquals("1", client.call("GET", "a"));
        // Byte by byte it would take seconds and might hit the time limit first.
        String reply = eval(
                "redis.call('set', KEYS[1], 2) local t = {} while true do t[#t + 1] = ('x'):rep(1000):rep(1000) end",
                1,
                "a");
        assertTrue(reply.contains("bytes of memory; nothing was written"), reply);
        assertEquals("1", client.call("GET", "a"));
    }

    /** The server remembers every key that was read, to verify at commit that it has not changed. */
    @Test
    void missingKeysReadByAScriptCountTowardsItsMemoryLimit() throws IOException {
        String reply = eval("local k = ('k'):rep(300):rep(100) for i = 1, 10000 do redis.call('get', k .. i) end");
        assertTrue(reply.contains("bytes of memory; nothing was written"), reply);
    }

    @Test
    void runningScriptCanBeKilledAndBlocksNoClient() throws IOException {
        try (RawClient other = new RawClient(server.redisPort())) {
            other.send(RawClient.command("EVAL", "redis.call('set', KEYS[1], 1) while true do end", 1, "a"));
            while (client.call("SCRIPT", "KILL").startsWith("-NOTBUSY")) {
                assertEquals("+OK", client.call("SET", "b", "1"));
            }
            assertTrue(other.call("PING").startsWith("-ERR Script killed by user with SCRIPT KILL"));
        }
        assertEquals("nil", client.call("GET", "a"));
    }

    @Test
    void pipelinedScriptsAndCommandsExecuteInOrder() throws IOException {
        String append = "return redis.call('append', KEYS[1], ARGV[1])";
        for (int i = 0; i < 300; i++) {
            client.send(RawClient.command("EVAL", append, 1, "a", "s"));
            if (i % 50 == 0) {
                client.send(RawClient.command("APPEND", "a", "p"));
                client.send(RawClient.command("STRLEN", "a"));
            }
        }
        int length = 0;
        for (int i = 0; i < 300; i++) {
            assertEquals(":" + ++length, client.read());
            if (i % 50 == 0) {
                assertEquals(":" + ++length, client.read());
                assertEquals(":" + length, client.read());
            }
        }
    }

    @Test
    void concurrentScriptAndPlainIncrementsApplyExactlyOnce() throws IOException {
        Random random = new Random(11);
        String increment =
                "local n = tonumber(redis.call('get', KEYS[1]) or 0) redis.call('set', KEYS[1], n + 1) return n";
        List<CompletableFuture<Void>> clients = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            long seed = random.nextLong();
            clients.add(CompletableFuture.runAsync(() -> {
                Random own = new Random(seed);
                try (RawClient one = new RawClient(server.redisPort())) {
                    for (int j = 0; j < 100; j++) {
                        String reply = own.nextBoolean()
                                ? one.call("EVAL", increment, 1, "n")
                                : own.nextBoolean()
                                        ? one.call("INCR", "n")
                                        : one.call("EVAL", increment.replace("KEYS[1]", "'n'"), 0);
                        assertTrue(reply.startsWith(":"), reply);
                    }
                } catch (IOException e) {
                    throw new java.io.UncheckedIOException(e);
                }
            }));
        }
        clients.forEach(CompletableFuture::join);
        assertEquals("400", client.call("GET", "n"));
    }

    @Test
    void timeIsFrozenDuringAScript() throws IOException {
        assertEquals(":1", eval("""
                        redis.call('set', KEYS[1], 1, 'PX', 5)
                        local began = redis.call('time')
                        for i = 1, 1e6 do end
                        local now = redis.call('time')
                        assert(began[1] == now[1] and began[2] == now[2])
                        return redis.call('exists', KEYS[1])""", 1, "a"));
    }

    @Test
    void selectInAScriptDoesNotAffectTheConnection() throws IOException {
        assertEquals("+OK", client.call("SELECT", "7"));
        assertEquals("+OK", eval("return redis.call('set', 'a', 7)"));
        assertEquals("+OK", client.call("SELECT", "0"));
        assertEquals("nil", client.call("GET", "a"));
        assertEquals("7", eval("redis.call('select', 7) return redis.call('get', 'a')"));
        assertEquals("nil", client.call("GET", "a"));
    }

    @Test
    void scriptIsLimitedToTheRightsOfItsCaller() throws IOException {
        stop();
        String token = new AccessControl(directory).create(new Grant("reader", Right.READ, Namespace.of("shop")));
        start();
        assertEquals("-NOAUTH Authentication required.", eval("return 1"));
        assertEquals("+OK", client.call("AUTH", token));
        assertEquals("nil", eval("return redis.call('get', 'a')"));
        for (String command : List.of("'set', 'a', 1", "'get', 'a'", "'copy', 'a', 'b', 'DB', '0'")) {
            String script = (command.startsWith("'get'") ? "redis.call('select', 0) " : "") + "return redis.call("
                    + command + ")";
            assertTrue(eval(script).startsWith("-NOPERM "), script);
        }
        assertEquals("[:1, nil]", eval("return {redis.acl_check_cmd('get', 'a'), redis.acl_check_cmd('set', 'a', 1)}"));
    }

    private String transaction(List<?>... commands) throws IOException {
        assertEquals("+OK", client.call("MULTI"));
        for (List<?> command : commands) {
            assertEquals("+QUEUED", client.call(command.toArray()));
        }
        return client.call("EXEC");
    }

    @Test
    void scriptsRunInOrderWithinATransaction() throws IOException {
        client.call("SCRIPT", "LOAD", SUM);
        restart();
        String append = "return redis.call('append', KEYS[1], ARGV[1])";
        assertEquals(
                "[+OK, :2, ab, :3, :3, +OK, :1, :2]",
                transaction(
                        List.of("SET", "k", "a"),
                        List.of("EVAL", append, 1, "k", "b"),
                        List.of("GET", "k"),
                        List.of("EVALSHA", SUM_DIGEST, 0, 1, 2),
                        List.of("EVAL", append, 1, "k", "c"),
                        List.of("SELECT", 1),
                        List.of("EVAL", append, 1, "k", "d"),
                        List.of("APPEND", "k", "e")));
        assertEquals("de", client.call("GET", "k"));
    }

    @Test
    void failingScriptDoesNotAffectTheRestOfATransaction() throws IOException {
        String reply = transaction(
                List.of("EVALSHA", SUM_DIGEST, 0),
                List.of("EVAL", "not lua", 0),
                List.of("EVAL", "return 1", 5),
                List.of("EVAL", "redis.call('incr', 'n') return redis.call('eval', 'return 1', 0)", 0),
                List.of("INCR", "n"));
        assertTrue(
                reply.matches(
                        "\\[-NOSCRIPT .*, -ERR Error compiling .*, -ERR Number of keys .*, -ERR .* not allowed from script.*, :2]"),
                reply);
    }

    @Test
    void scriptOverItsMemoryLimitAbortsTheWholeTransaction() throws IOException {
        String reply = transaction(
                List.of("SET", "k", 1), List.of("EVAL", "return ('x'):rep(1e9)", 0), List.of("SET", "k", 2));
        assertTrue(reply.startsWith("-ERR the script needs more than"), reply);
        assertEquals(":0", client.call("EXISTS", "k"));
    }

    @Test
    void watchedKeyChangeAbortsATransactionWithAScript() throws IOException {
        List<?> increment = List.of("EVAL", "return redis.call('incr', 'n')", 0);
        client.call("SET", "guard", 1);
        client.call("WATCH", "guard", "absent");
        assertEquals("[:1]", transaction(increment));
        client.call("WATCH", "guard");
        client.call("SET", "guard", 2);
        String unused = transaction(increment);
        assertEquals("1", client.call("GET", "n"));
    }

    @Test
    void concurrentTransactionsWithScriptsAreAtomic() throws Exception {
        List<CompletableFuture<Void>> clients = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            clients.add(CompletableFuture.runAsync(
                    () -> {
                        try (RawClient own = new RawClient(server.redisPort())) {
                            for (int round = 0; round < 50; round++) {
                                own.call("MULTI");
                                own.call("INCR", "n");
                                own.call("EVAL", "return redis.call('decr', 'n')", 0);
                                assertEquals("[:1, :0]", own.call("EXEC"));
                            }
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                    },
                    task -> new Thread(task).start()));
        }
        clients.forEach(CompletableFuture::join);
    }

    @Test
    void scriptCanUpdateOneHashThousandsOfTimes() throws IOException {
        assertEquals(
                ":5000",
                eval("for i = 1, 5000 do redis.call('hset', 'h', i, ('v'):rep(50)) redis.call('expire', 'h', 3600)"
                        + " assert(redis.call('hlen', 'h') == i) end return #redis.call('hkeys', 'h')"));
    }

    @Test
    void verbatimStringReplyCountsTowardsTheScriptMemoryLimit() throws IOException {
        client.call("HELLO", 3);
        String reply = eval("local v = {verbatim_string = {format = 'txt', string = ('x'):rep(1e6)}}"
                + " local t = {} for i = 1, 300 do t[i] = v end return t");
        assertTrue(reply.startsWith("-ERR") && reply.contains("memory"));
    }
}
