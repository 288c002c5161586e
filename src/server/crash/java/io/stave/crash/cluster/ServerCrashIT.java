package io.stave.crash.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import io.stave.server.Main;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Repeatedly kills the server with SIGKILL while Redis clients write, and checks that every acknowledged write
 * survives.
 */
@Tag("long")
@Tag("proof")
class ServerCrashIT {

    private static final int CLIENTS = 8;
    private static final Pattern PORT = Pattern.compile("redis-cli -p (\\d+)");

    private final int kills = TestDepth.of(2, 10, 200);
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final SplittableRandom random = new SplittableRandom(seed);

    /** The last acknowledged value of each client's counter. */
    private final AtomicLong[] acknowledged = new AtomicLong[CLIENTS];

    private final Semaphore written = new Semaphore(0);

    @Test
    void everyAcknowledgedWriteSurvivesSigkill() throws Exception {
        Scratch scratch = Scratch.create("server");
        Path data = scratch.resolve("data");
        for (int i = 0; i < CLIENTS; i++) {
            acknowledged[i] = new AtomicLong();
        }
        try {
            for (int cycle = 0; cycle < kills; cycle++) {
                writeAndKill(data);
            }
            try (Jvm server = start(data)) {
                check(port(server));
                server.kill();
            }
        } catch (AssertionError | RuntimeException e) {
            throw scratch.failed("Seed " + seed, e);
        }
        scratch.delete();
    }

    private static Jvm start(Path data) throws IOException, InterruptedException {
        Jvm server = Jvm.start(
                Main.class,
                List.of(),
                List.of("serve", "--data", data.toString(), "--http-port", "0", "--redis-port", "0"));
        server.await("  redis-cli");
        return server;
    }

    private static int port(Jvm server) {
        Matcher port = PORT.matcher(server.output());
        assertTrue(port.find(), server::output);
        return Integer.parseInt(port.group(1));
    }

    private void writeAndKill(Path data) throws Exception {
        try (Jvm server = start(data)) {
            int port = port(server);
            check(port);
            written.drainPermits();
            List<CompletableFuture<Void>> clients = new ArrayList<>();
            for (int i = 0; i < CLIENTS; i++) {
                int client = i;
                clients.add(CompletableFuture.runAsync(
                        () -> count(port, client), task -> new Thread(task, "client-" + client).start()));
            }
            written.acquire(random.nextInt(10, 2_000));
            assertEquals(Jvm.KILLED, server.kill(), server::output);
            for (CompletableFuture<Void> client : clients) {
                client.get(1, TimeUnit.MINUTES); // throws if a response was wrong
            }
        }
    }

    /** Increments a counter until the connection closes. */
    private void count(int port, int client) {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            while (true) {
                acknowledged[client].set(call(socket, "INCR counter-" + client));
                written.release();
            }
        } catch (IOException e) {
            // The server was killed; its earlier responses still count.
        }
    }

    /** An unanswered request may have taken effect, so a counter may be one ahead. */
    private void check(int port) throws IOException {
        for (int i = 0; i < CLIENTS; i++) {
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                long found = call(socket, "INCRBY counter-" + i + " 0");
                long lastAcknowledged = acknowledged[i].getAndSet(found);
                assertTrue(
                        found == lastAcknowledged || found == lastAcknowledged + 1,
                        "counter " + i + " was acknowledged as " + lastAcknowledged + " but is " + found);
            }
        }
    }

    private static long call(Socket socket, String command) throws IOException {
        OutputStream out = socket.getOutputStream();
        out.write((command + "\r\n").getBytes(US_ASCII));
        String response = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII), 64).readLine();
        if (response == null) {
            throw new IOException("the connection has ended");
        }
        assertTrue(response.startsWith(":"), response);
        return Long.parseLong(response.substring(1));
    }
}
