package io.stave.server.migrate;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.service.Namespace;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.SetParams;

/** Tests {@code stave import} from Redis. A Stave server stands in for Redis where the real one is not needed. */
@Tag("long")
class RedisImportTest {

    @TempDir
    private Path directory;

    /** A command's exit code and output. */
    private record Run(int code, String out) {}

    private static Run run(String... arguments) throws IOException {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream out = new PrintStream(output, true, StandardCharsets.UTF_8);
        RedisImportCommand command = new RedisImportCommand(new Terminal(out, out, Style.PLAIN, Style.PLAIN, false));
        new CommandLine(command).parseArgs(arguments);
        int code;
        try {
            code = command.call();
        } catch (CommandException e) {
            out.println(e.getMessage());
            code = e.exitCode();
        }
        return new Run(code, output.toString(StandardCharsets.UTF_8));
    }

    private Server start(String name, @Nullable Path certificate, @Nullable Path key) {
        return TestServer.in(directory.resolve(name))
                .tls(certificate, key)
                .maxConnections(1_000)
                .start();
    }

    private Server start(String name) {
        return start(name, null, null);
    }

    private static Jedis client(Server server) {
        return new Jedis("127.0.0.1", server.redisPort(), 60_000);
    }

    private static String to(Server server) {
        return "--to=http://127.0.0.1:" + server.httpPort();
    }

    private static String redis(Server server) {
        return "redis://127.0.0.1:" + server.redisPort();
    }

    private static byte[] random(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }

    @Test
    void stringsAreImportedWithTheirExpiry() throws IOException {
        try (Server old = start("old");
                Server server = start("new");
                Jedis from = client(old);
                Jedis to = client(server)) {
            for (int i = 0; i < 3_000; i++) {
                from.set("key-" + i, "value-" + i);
            }
            byte[] key = {0, -1, 13, 10};
            from.set(key, random(500));
            from.set("", "");
            from.set("long", new String(random(3 << 20), StandardCharsets.ISO_8859_1));
            from.set("middle", "m".repeat(300_000), SetParams.setParams().ex(900));
            from.set("soon", "s", SetParams.setParams().pxAt(System.currentTimeMillis() + 100_000));
            from.set("late", "l", SetParams.setParams().exAt(4_000_000_000L));
            to.set("key-7", "other");
            to.set("own", "stays");
            long seconds = 0; // Expiries are sent as TTLs, so they shift by the transfer time.
            for (int time = 0; time < 2; time++) {
                long began = System.nanoTime();
                Run run = run(redis(old), to(server));
                seconds = (System.nanoTime() - began) / 1_000_000_000;
                assertEquals(0, run.code, run.out);
                assertTrue(run.out.contains("imported 3,006 keys"), run.out);
            }
            assertEquals(3_007, to.dbSize());
            assertEquals("value-7", to.get("key-7"));
            assertArrayEquals(random(500), to.get(key));
            assertEquals("", to.get(""));
            assertEquals(from.get("long"), to.get("long"));
            for (String expiring : List.of("middle", "soon", "late", "long")) {
                assertEquals(from.expireTime(expiring), to.expireTime(expiring), 2.0 + seconds, expiring);
            }
            Run deleting = run("--delete", redis(old), to(server));
            assertTrue(deleting.out.contains("deleted 1 key that"), deleting.out);
            assertNull(to.get("own"));
            assertEquals(3_006, to.dbSize());
            from.flushAll();
            assertEquals(1, run("--delete", redis(old), to(server)).code);
            assertEquals(3_006, to.dbSize());
        }
    }

    @Test
    void hashesAreImportedWithTheirExpiry() throws IOException {
        try (Server old = start("old");
                Server server = start("new");
                Jedis from = client(old);
                Jedis to = client(server)) {
            for (int i = 0; i < 1_000; i++) {
                from.hset("user:" + i, Map.of("name", "name" + i, "", "x"));
            }
            byte[] key = {0, -1};
            from.hset(key, random(100), random(3 << 18)); // too large for a batch
            from.expire("user:7", 900);
            to.hset("user:8", "old", "gone");
            Run run = run(redis(old), to(server));
            assertEquals(0, run.code, run.out);
            assertTrue(run.out.contains("imported 1,001 keys"), run.out);
            assertEquals(Map.of("name", "name8", "", "x"), to.hgetAll("user:8"));
            assertArrayEquals(random(3 << 18), to.hget(key, random(100)));
            assertEquals(900, to.ttl("user:7"), 100);
            assertEquals(-1, to.ttl("user:8"));
            to.hset("own", "a", "1");
            assertTrue(run("--delete", redis(old), to(server)).out.contains("deleted 1 key that"));
        }
    }

    @Test
    void redisDatabaseIsImportedIntoTheMatchingNamespace() throws IOException {
        try (Server old = start("old");
                Server server = start("new");
                Jedis from = client(old);
                Jedis to = client(server)) {
            from.select(3);
            from.set("planet", "world");
            assertEquals(0, run(redis(old) + "/3", to(server)).code);
            assertNull(to.get("planet"));
            to.select(3);
            assertEquals("world", to.get("planet"));
        }
    }

    @Test
    void importSupportsTokensAndTls() throws IOException {
        Path certificate = resource("first.pem");
        Path key = resource("first.key");
        Files.createDirectories(directory.resolve("new"));
        String token = new AccessControl(directory.resolve("new")).create(new Grant("import", Right.WRITE, null));
        try (Server old = start("old");
                Server server = start("new", certificate, key);
                Jedis from = client(old)) {
            from.set("planet", "world");
            String host = "127.0.0.1:" + server.httpPort();
            Run unknown = run(redis(old), "--to=https://:" + token + "@" + host);
            assertTrue(unknown.code == 1 && unknown.out.contains("--ca"), unknown.out);
            Run anonymous = run(redis(old), "--to=https://" + host, "--ca=" + certificate);
            assertTrue(anonymous.code == 1 && anonymous.out.contains("STAVE_TOKEN"), anonymous.out);
            Run known = run(redis(old), "--to=https://:" + token + "@" + host, "--ca=" + certificate);
            assertEquals(0, known.code, known.out);
            Run plain = run("redis://127.0.0.1:" + server.redisPort(), to(old));
            assertTrue(plain.code == 1 && plain.out.contains("start the address with rediss://"), plain.out);
            Run both = run(redis(old), "--to=https://127.0.0.1:" + old.httpPort());
            assertTrue(both.code == 1 && both.out.contains("it does not use TLS"), both.out);
            Run secure = run("rediss://127.0.0.1:" + old.redisPort(), to(old));
            assertTrue(secure.code == 1 && secure.out.contains("for plaintext, start the address"), secure.out);
            // Import it back through the Redis port, also over TLS.
            Run back = run("rediss://:" + token + "@127.0.0.1:" + server.redisPort(), to(old), "--ca=" + certificate);
            assertEquals(0, back.code, back.out);
        }
    }

    private Path resource(String name) throws IOException {
        Path copy = directory.resolve(name);
        try (InputStream in = Server.class.getResourceAsStream(name)) {
            Files.write(copy, in.readAllBytes());
        }
        return copy;
    }

    @Test
    void unsupportedDumpEntriesAreSkippedAndReported() throws IOException {
        byte[] everything = DumpWriter.everything();
        Path dump = Files.write(directory.resolve("dump.rdb"), everything);
        try (Server server = start("new");
                Jedis to = client(server)) {
            Run whole = run(dump.toString(), to(server));
            assertEquals(1, whole.code);
            assertTrue(whole.out.contains("left out 3 keys of type stream, such as '"), whole.out);
            assertTrue(whole.out.contains("left out 1 library of functions, such as 'functions'"), whole.out);
            assertTrue(
                    whole.out
                            .strip()
                            .endsWith("imported 17 keys, and left out 15 keys and 1 library of functions that Stave"
                                    + " cannot hold; 1 had expired"),
                    whole.out);
            assertEquals(16, to.dbSize());
            assertEquals(Map.of("a", "1"), to.hgetAll("listpack"));
            Files.write(dump, Arrays.copyOf(everything, everything.length - 99));
            Run cut = run(dump.toString(), to(server));
            assertEquals(3, cut.code);
            assertTrue(cut.out.contains("damaged at byte 2"), cut.out);
            assertTrue(cut.out.strip().endsWith("were imported before that"), cut.out);
        }
    }

    @Test
    void dataWrittenByRealRedisIsImported() throws Exception {
        Path program = Path.of("/usr/bin/redis-server");
        assumeTrue(Files.isExecutable(program), "skipped: there is no " + program + " on this machine");
        Redis redis = startRedis(program);
        int port = redis.port;
        try (Server server = start("new");
                Jedis to = client(server);
                Jedis from = new Jedis("127.0.0.1", port, 60_000)) {
            from.auth("p@ss");
            from.set("text", "planet ".repeat(1_000)); // Redis compresses this
            from.set("number", "-12345");
            from.set("expiring", "x", SetParams.setParams().ex(1_000));
            from.hset("hash", "field", "value");
            from.select(5);
            from.rpush("list", "a", "b");
            from.set("text", "other");
            from.save();
            for (String source :
                    List.of(directory.resolve("dump.rdb").toString(), "redis://:p%40ss@127.0.0.1:" + port)) {
                to.flushAll();
                Run run = run(source, to(server));
                assertEquals(1, run.code, run.out);
                assertTrue(run.out.contains("left out 1 key of type list, such as 'list' in database 5"), run.out);
                assertTrue(run.out.contains("imported 5 keys"), run.out);
                to.select(5);
                assertEquals("other", to.get("text"));
                to.select(0);
                assertEquals("planet ".repeat(1_000), to.get("text"));
                assertEquals("-12345", to.get("number"));
                assertEquals("value", to.hget("hash", "field"));
                assertEquals(1_000, to.ttl("expiring"), 100);
            }
            Run anonymous = run("redis://127.0.0.1:" + port, to(server));
            assertTrue(anonymous.code == 1 && anonymous.out.contains("NOAUTH"), anonymous.out);
            assertTrue(anonymous.out.contains("REDISCLI_AUTH"), anonymous.out);
            Run wrong = run("redis://:wrong@127.0.0.1:" + port, to(server));
            assertTrue(wrong.code == 1 && wrong.out.contains("WRONGPASS"), wrong.out);
        } finally {
            redis.process.destroyForcibly().waitFor();
        }
    }

    /** Covers a user who may only read keys, and one whose dump is followed by further writes. */
    @Test
    void importWorksWithAMinimalReadOnlyRedisAclUser() throws Exception {
        Path program = Path.of("/usr/bin/redis-server");
        assumeTrue(Files.isExecutable(program), "skipped: there is no " + program + " on this machine");
        Redis redis = startRedis(program);
        try (Server server = start("new");
                Jedis to = client(server);
                Jedis from = new Jedis("127.0.0.1", redis.port, 60_000)) {
            from.auth("p@ss");
            from.set("planet", "world");
            from.aclSetUser("reader", "on", ">x", "~*", "+scan", "+strlen", "+pttl", "+get", "+type");
            Run run = run("redis://reader:x@127.0.0.1:" + redis.port, to(server));
            assertEquals(0, run.code, run.out);
            assertEquals("world", to.get("planet"));
            Run delete = run("--delete", "redis://reader:x@127.0.0.1:" + redis.port, to(server));
            assertEquals(0, delete.code, delete.out);
            from.select(3);
            from.set("moon", "dust");
            from.aclSetUser("reader", "+select");
            assertTrue(run("redis://reader:x@127.0.0.1:" + redis.port, to(server))
                    .out
                    .contains("imported 2 keys"));
        } finally {
            redis.process.destroyForcibly().waitFor();
        }
    }

    @Test
    void importOfAnAofWithTrailingCommandsIsReportedAsIncomplete() throws IOException {
        byte[] dump = new DumpWriter("REDIS0009").add(0, "early", "1").endWithChecksum();
        Path file = Files.write(directory.resolve("appendonly.aof"), dump);
        try (Server server = start("new")) {
            assertEquals(0, run(file.toString(), to(server)).code);
            Files.writeString(file, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n", StandardOpenOption.APPEND);
            Run part = run(file.toString(), to(server));
            assertEquals(1, part.code);
            assertTrue(
                    part.out.contains("1 later write of this append-only file, after its dump, is missing"), part.out);
            Files.write(
                    file,
                    new DumpWriter("REDIS0011").add(250, "aof-base", 0xc0, 1).endWithChecksum());
            assertEquals(1, run(file.toString(), to(server)).code);
        }
    }

    /** Acts as a Redis Cluster node that redirects most keys to another node. */
    private static void serveAsClusterNode(ServerSocket server) {
        try (Socket client = server.accept();
                BufferedReader words = new BufferedReader(
                        new InputStreamReader(client.getInputStream(), StandardCharsets.ISO_8859_1))) {
            for (String word = words.readLine(); word != null; word = words.readLine()) {
                String reply = switch (word) {
                    case "SCAN" -> "*2\r\n$1\r\n0\r\n*0\r\n";
                    case "INFO" -> "$18\r\nredis_mode:cluster\r\n";
                    case "READONLY" -> "+OK\r\n";
                    case "STRLEN" -> "-MOVED 1 another\r\n";
                    default -> "";
                };
                client.getOutputStream().write(reply.getBytes(StandardCharsets.ISO_8859_1));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void importWithDeleteIsRejectedForARedisClusterNode() throws IOException {
        try (Server server = start("new");
                ServerSocket part = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            CompletableFuture<Void> responses = CompletableFuture.runAsync(() -> serveAsClusterNode(part));
            Run run = run("--delete", "redis://127.0.0.1:" + part.getLocalPort(), to(server));
            assertTrue(run.code == 2 && run.out.contains("the cluster's other nodes"), run.out);
            responses.join();
        }
    }

    /** The server applies a batch's writes one by one and may reject one midway. */
    @Test
    void importThatFailsMidwayReportsThatKeysMayHaveBeenImported() throws IOException {
        DumpWriter dump = new DumpWriter("REDIS0009");
        for (int i = 0; i < 100; i++) {
            dump.add(0, "key-" + i, "v".repeat(100));
        }
        Path file = Files.write(directory.resolve("dump.rdb"), dump.endWithChecksum());
        try (Server server = TestServer.in(directory.resolve("new"))
                        .bytes(Map.of(Namespace.DEFAULT, 5_000L))
                        .start();
                Jedis to = client(server)) {
            Run run = run(file.toString(), to(server));
            assertTrue(to.dbSize() > 0, run.out);
            assertTrue(run.code == 1 && run.out.contains("up to 100 keys were imported before that"), run.out);
        }
    }

    @Test
    void tokenIsTrimmedAndNeverPrinted() throws IOException {
        assertEquals("hidden", RedisImportCommand.secret("hidden\r\n"));
        assertNull(RedisImportCommand.secret("\n"));
        Path dump = Files.write(directory.resolve("dump.rdb"), new DumpWriter("REDIS0009").endWithChecksum());
        for (String end : List.of("%0A", "%0D", "%0Ax", "%C3%A9")) {
            Run run = run(dump.toString(), "--to=http://:hidden" + end + "@127.0.0.1:1");
            assertTrue(run.code == 2 && !run.out.contains("hidden"), run.out);
        }
    }

    @Test
    void invalidUrlDoesNotLeakItsPassword() throws IOException {
        try (Server server = start("new")) {
            for (String address :
                    List.of("Redis://:hidden@host", "valkey://:hidden@host", "redis://:hidden@host:70000")) {
                assertTrue(RedisImportCommand.matches("import", address), address);
                Run run = run(address, to(server));
                assertTrue(run.code == 2 && !run.out.contains("hidden"), run.out);
            }
        }
    }

    @Test
    void missingFileDirectoryOrAofGivesASpecificImportError() throws IOException {
        Path dump = Files.writeString(directory.resolve("dump.rdb"), "REDIS0011");
        Path log = Files.writeString(directory.resolve("log"), "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n");
        Path typo = directory.resolve("dmup.rdb");
        for (String[] words :
                new String[][] {{"import", typo.toString()}, {"import", "--to=http://host", "x"}, {"import", "" + log}
                }) {
            assertTrue(RedisImportCommand.matches(words), Arrays.toString(words));
        }
        assertEquals(
                "there is no file " + typo + "; did you mean dump.rdb?",
                run(typo.toString()).out.strip());
        assertTrue(run(log.toString()).out.contains("is an append-only file"));
        assertTrue(run(dump.getParent().toString()).out.contains("specify the dump in it"));
    }

    private record Redis(Process process, int port) {}

    /** Starts Redis on a free port, and retries with another if a different process takes the port first. */
    private Redis startRedis(Path program) throws IOException {
        Path log = directory.resolve("log");
        for (int attempt = 0; attempt < 10; attempt++) {
            int port;
            try (ServerSocket free = new ServerSocket(0)) {
                port = free.getLocalPort();
            }
            List<String> command = List.of(
                    program.toString(),
                    "--port",
                    "" + port,
                    "--bind",
                    "127.0.0.1",
                    "--dir",
                    directory.toString(),
                    "--requirepass",
                    "p@ss",
                    "--save",
                    "");
            Process process = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(log.toFile())
                    .start();
            while (process.isAlive()) {
                try (Jedis client = new Jedis("127.0.0.1", port, 60_000)) {
                    client.auth("p@ss");
                    return new Redis(process, port);
                } catch (JedisException e) {
                    Thread.onSpinWait(); // not listening yet, or about to exit
                }
            }
        }
        throw new AssertionError("redis-server did not start: " + Files.readString(log));
    }

    /** An import connects to two servers. */
    @Test
    void unreachableServerIsNamedInTheError() throws IOException {
        int port;
        try (ServerSocket free = new ServerSocket(0)) {
            port = free.getLocalPort();
        }
        ServerUrl address = new ServerUrl(false, null, null, "127.0.0.1", port, "");
        ServerClient server = new ServerClient(address, null, (SSLSocketFactory) SSLSocketFactory.getDefault());
        IOException failure = assertThrows(
                IOException.class, () -> server.put(0, new byte[] {1}, null, null, 0, InputStream.nullInputStream()));
        assertTrue(failure.getMessage().startsWith("cannot reach a Stave server at " + address), failure.getMessage());
        CommandException atTheStart = assertThrows(CommandException.class, server::check);
        assertTrue(atTheStart.getMessage().startsWith(failure.getMessage() + ": start"), atTheStart.getMessage());
    }

    @Test
    void importArgumentsSelectBetweenRedisAndLocalStoreImport() throws IOException {
        Path dump = Files.writeString(directory.resolve("dump.rdb"), "REDIS0011");
        Path table = Files.writeString(directory.resolve("table.csv"), "key,value");
        for (String[] redis : new String[][] {
            {"import", dump.toString()},
            {"import", "--to", "http://host", dump.toString()},
            {"import", "-"},
            {"import", "redis://localhost", "--delete"},
            {"import", "redis:", "--help"}
        }) {
            assertTrue(RedisImportCommand.matches(redis), Arrays.toString(redis));
        }
        for (String[] store : new String[][] {
            {"import"},
            {"import", "--help"},
            {"import", directory.toString()},
            {"import", directory.toString(), "-"},
            {"import", directory.toString(), table.toString()},
            {"import", "--create", "new-store"},
            {"import", table.toString()}
        }) {
            assertFalse(RedisImportCommand.matches(store), Arrays.toString(store));
        }
    }
}
