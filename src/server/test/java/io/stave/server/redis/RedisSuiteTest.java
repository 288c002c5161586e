package io.stave.server.redis;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the parts of Redis's own test suite that cover Stave's features. Requires the environment variable REDIS_TESTS
 * to point to the Redis 7.2.4 sources, and tclsh, redis-cli and redis-benchmark to be installed.
 */
@Tag("long")
@EnabledIfEnvironmentVariable(named = "REDIS_TESTS", matches = ".+", disabledReason = "REDIS_TESTS names no sources")
class RedisSuiteTest {

    private static final String SKIPPED = "skipped-redis-tests.txt";

    private static final String FAILURES = "The following tests failed";

    private static final List<String> UNITS = List.of(
            "type/string",
            "type/incr",
            "type/hash",
            "expire",
            "keyspace",
            "scan",
            "multi",
            "protocol",
            "quit",
            "scripting-eval",
            "pubsub-patient",
            "pubsubshard-one");

    private static final String TAGS = "-slow -needs:debug -needs:repl -needs:save -needs:reset "
            + "-needs:config-maxmemory -needs:config-resetstat -needs:pfdebug";

    /** The Redis tests coordinate through a port this far below the base port. */
    private static final int BEFORE_BASE = 32;

    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    @Test
    void upstreamRedisTestSuitePasses(@TempDir Path directory) throws IOException, InterruptedException {
        Path sources = Path.of(System.getenv("REDIS_TESTS"));
        for (String program : List.of("redis-cli", "redis-benchmark")) {
            Path link = sources.resolve("src").resolve(program);
            if (!Files.exists(link)) {
                Files.createSymbolicLink(link, installed(program));
            }
        }
        // The scripting tests also run each script as a function, which Stave does not support.
        Path scripting = sources.resolve("tests/unit/scripting.tcl");
        Files.writeString(
                scripting.resolveSibling("scripting-eval.tcl"),
                Files.readString(scripting).replace("foreach is_eval {0 1}", "foreach is_eval {1}"));
        // The sharded pub/sub tests start a server needlessly, and end with two that replicate.
        String sharded = Files.readString(sources.resolve("tests/unit/pubsubshard.tcl"));
        Files.writeString(
                sources.resolve("tests/unit/pubsubshard-one.tcl"),
                awaitingUnsubscribes(
                        sharded.substring(0, sharded.indexOf("start_server", 1)).replace(" external:skip", "")));
        // Some tests switch connections without waiting for replies, which works only on a single-threaded server.
        Path channels = sources.resolve("tests/unit/pubsub.tcl");
        Files.writeString(
                channels.resolveSibling("pubsub-patient.tcl"), awaitingUnsubscribes(Files.readString(channels)));
        Path skipped = directory.resolve(SKIPPED);
        try (InputStream list = RedisSuiteTest.class.getResourceAsStream(SKIPPED)) {
            String lines = new String(list.readAllBytes(), StandardCharsets.UTF_8);
            Files.writeString(skipped, lines.replaceAll("(?m)^#.*\n", ""));
        }
        // Some tests fail if the machine stalls for half a second, even against Redis.
        String failures = run(sources, skipped, directory.resolve("first"));
        if (!failures.isEmpty()) {
            System.out.println("Retrying after these failures: " + failures);
            assertEquals("", run(sources, skipped, directory.resolve("second")));
        }
    }

    /** Runs the suite against a new server and returns the failures, or an empty string. */
    private static String run(Path sources, Path skipped, Path data) throws IOException, InterruptedException {
        try (Server server = TestServer.in(data).maxConnections(1_000).start()) {
            List<String> command = new ArrayList<>(List.of("./runtest", "--host", "127.0.0.1", "--port"));
            command.add(Integer.toString(server.redisPort()));
            command.addAll(List.of("--ignore-encoding", "--ignore-digest", "--durable", "--tags", TAGS));
            command.addAll(List.of("--skipfile", skipped.toString(), "--timeout", "90"));
            command.addAll(List.of("--baseport", Integer.toString(freePort() + BEFORE_BASE)));
            UNITS.forEach(unit -> command.addAll(List.of("--single", "unit/" + unit)));
            Process tests = new ProcessBuilder(command)
                    .directory(sources.toFile())
                    .redirectErrorStream(true)
                    .start();
            String output = new String(tests.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            String failures = output.contains(FAILURES) ? output.substring(output.indexOf(FAILURES)) : output;
            return tests.waitFor() == 0 ? "" : "Exit " + tests.exitValue() + ". " + failures;
        }
    }

    /** Patches the pub/sub tests to await the replies to unsubscribing, and to unsubscribe before closing. */
    private static String awaitingUnsubscribes(String tests) {
        return tests.replaceAll(
                        "(?m)^ *[ps]?unsubscribe (\\$rd1)(?=\n *assert_equal 0)", "$0; $1 read; $1 read; $1 read")
                .replaceAll("(?m)^ *(\\$rd\\d?) close$", "$1 reset; while {[$1 read] ne {RESET}} {}; $0");
    }

    private static Path installed(String program) {
        for (String folder : System.getenv("PATH").split(":")) {
            if (Files.isExecutable(Path.of(folder, program))) {
                return Path.of(folder, program);
            }
        }
        throw new IllegalStateException(program + " is not installed");
    }
}
