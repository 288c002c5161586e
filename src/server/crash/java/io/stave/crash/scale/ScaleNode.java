package io.stave.crash.scale;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import io.stave.crashtest.runner.Jvm;
import io.stave.server.Main;
import io.stave.server.cluster.NetworkTest;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A server process on the loopback interface. */
final class ScaleNode implements AutoCloseable {

    /** Only a hang takes this long. */
    static final Duration TIMEOUT = Duration.ofMinutes(30);

    /** Snapshot transfers need the optimizing compiler, which has the intrinsics for TLS. */
    private static final List<String> JVM_OPTIONS = List.of("-Xmx768m", "-XX:TieredStopAtLevel=4");

    private static final String RELEASE =
            System.getProperty("stave.crash.release", System.getProperty("java.class.path"));

    final Path data;
    final String address = "127.0.0.1:" + NetworkTest.freePort();

    private final int httpPort = NetworkTest.freePort();
    private final int redisPort = NetworkTest.freePort();
    private @Nullable Jvm process;

    /** Whether a load balancer would send it requests. */
    volatile boolean inService;

    ScaleNode(Path data) {
        this.data = data;
    }

    void start(String... flags) throws IOException {
        close();
        List<String> arguments = new ArrayList<>(List.of("serve", "--data", data.toString()));
        arguments.addAll(List.of("--http-port", String.valueOf(httpPort), "--redis-port", String.valueOf(redisPort)));
        arguments.addAll(List.of(flags));
        process = Jvm.start(List.of(), RELEASE, Main.class.getName(), JVM_OPTIONS, arguments);
    }

    void join(String invitation) throws IOException, InterruptedException {
        start("--join", invitation, "--cluster-address", address);
        awaitReady();
    }

    void awaitReady() throws InterruptedException {
        await("readiness", () -> !get("/readyz").isEmpty());
        inService = true;
    }

    void await(String what, BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            assertTrue(
                    process.isAlive() && System.nanoTime() < deadline,
                    () -> (process.isAlive() ? "timed out waiting for " : "the node exited before ") + what + ":\n"
                            + process.output());
            TimeUnit.MILLISECONDS.sleep(100);
        }
    }

    /** The body of a successful HTTP response, or an empty string. */
    private String get(String path) {
        try (ServerConnection connection = connect(httpPort, true)) {
            return connection
                    .call(new Request("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n"))
                    .text();
        } catch (IOException e) {
            return "";
        }
    }

    /** The number of keys in memory, including expired ones that have not been swept yet. */
    long keys() {
        Matcher metric = Pattern.compile("(?m)^stave_keys(?:\\{.*})? (\\S+)").matcher(get("/metrics"));
        assertTrue(metric.find(), "the node reports no key count");
        return (long) Double.parseDouble(metric.group(1));
    }

    Response call(String command) throws IOException {
        try (ServerConnection connection = connect()) {
            return connection.call(command);
        }
    }

    ServerConnection connect() throws IOException {
        return connect(redisPort, false);
    }

    private static ServerConnection connect(int port, boolean http) throws IOException {
        return new ServerConnection(new InetSocketAddress("127.0.0.1", port), http, (int) TIMEOUT.toMillis());
    }

    /** Runs a command on this node's directory. */
    void run(String... command) throws IOException, InterruptedException {
        List<String> arguments = new ArrayList<>(List.of(command));
        arguments.addAll(List.of("--data", data.toString()));
        try (Jvm tool = Jvm.start(List.of(), RELEASE, Main.class.getName(), JVM_OPTIONS, arguments)) {
            assertEquals(0, tool.join(TIMEOUT), tool::output);
        }
    }

    void stop() throws IOException, InterruptedException {
        inService = false;
        process.terminate();
        assertEquals(0, process.join(TIMEOUT), process::output);
    }

    /** Kills the process, and appends its output to a file next to its directory. */
    @Override
    public void close() throws IOException {
        inService = false;
        if (process != null) {
            try {
                int unused = process.kill();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            Files.write(
                    Path.of(data + ".log"), process.lines(""), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            process = null;
        }
    }
}
