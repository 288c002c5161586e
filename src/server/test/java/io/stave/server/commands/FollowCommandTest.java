package io.stave.server.commands;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.Main;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code stave follow} in a child process. */
@Tag("long")
class FollowCommandTest {

    private static final Pattern LAG = Pattern.compile("lag ([0-9.]+) (ms|s), .*");
    private static final int KILLS = 2;
    private static final int MAX_RUN_MILLIS = 300;

    /** The maximum delay of a printed line. */
    private static final int PRINTING_MILLIS = 3_500;

    @TempDir
    private Path directory;

    private Process follow(Server server) throws IOException {
        return new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        "follow",
                        "--every=50ms",
                        "http://127.0.0.1:" + server.httpPort(),
                        directory.resolve("copy").toString())
                .redirectErrorStream(true)
                .start();
    }

    /** Waits until the reported lag is below a bound. */
    private static void awaitLag(BufferedReader printed, LongSupplier millis, StringBuilder output) throws IOException {
        double lag = Double.MAX_VALUE;
        while (lag >= millis.getAsLong()) {
            String line = printed.readLine();
            assertNotNull(line, output::toString);
            output.append(line).append('\n');
            Matcher found = LAG.matcher(line);
            if (found.matches()) {
                lag = Double.parseDouble(found.group(1)) * (found.group(2).equals("s") ? 1_000 : 1);
            }
        }
    }

    /** Sets all keys of both namespaces to a number, with one batch per namespace. */
    private static void write(HttpClient client, Server server, int number) throws IOException, InterruptedException {
        for (String namespace : List.of("default", "second")) {
            String batch = "[{'op':'put','key':'a','value':'%d'},{'op':'put','key':'b','value':'%d'}]"
                    .replace('\'', '"')
                    .replace("%d", String.valueOf(number));
            URI place = URI.create("http://127.0.0.1:" + server.httpPort() + "/api/v1/batch?namespace=" + namespace);
            HttpRequest request = HttpRequest.newBuilder(place)
                    .POST(BodyPublishers.ofString(batch))
                    .build();
            assertEquals(200, client.send(request, BodyHandlers.discarding()).statusCode());
        }
    }

    private static int number(StandaloneService store, String namespace, String key) {
        Value value = store.get(NamespacedKey.of(Namespace.of(namespace), key.getBytes(UTF_8)), Consistency.ONE)
                .join();
        return value == null ? -1 : Integer.parseInt(new String(value.bytes(), UTF_8));
    }

    /** {@return the number in the copy, after checking that no batch was applied partially} */
    private int copied(String namespace) {
        try (StandaloneService store =
                StandaloneService.open(directory.resolve("copy/store"), Durability.OS, Map.of())) {
            int number = number(store, namespace, "a");
            assertEquals(number, number(store, namespace, "b"));
            return number;
        }
    }

    @Test
    void followCommandResumesAfterBeingKilledAndReportsItsLag() throws Exception {
        Random random = new Random(45);
        HttpClient client = HttpClient.newHttpClient();
        try (Server server = TestServer.in(directory.resolve("source")).start()) {
            write(client, server, 0);
            AtomicBoolean ends = new AtomicBoolean();
            CompletableFuture<Integer> last = CompletableFuture.supplyAsync(() -> {
                int number = 0;
                try {
                    while (!ends.get()) {
                        write(client, server, ++number);
                    }
                } catch (IOException | InterruptedException e) {
                    throw new AssertionError(e);
                }
                return number;
            });
            int before = 0;
            for (int i = 0; i < KILLS; i++) {
                Process process = follow(server);
                try (BufferedReader printed = process.inputReader()) {
                    awaitLag(printed, () -> Long.MAX_VALUE, new StringBuilder());
                    Thread.sleep(random.nextInt(MAX_RUN_MILLIS)); // randomizes the time of the kill
                } finally {
                    assertTrue(process.isAlive());
                    int unused = process.destroyForcibly().waitFor();
                }
                int number = copied("default");
                assertTrue(number >= before, number + " after " + before);
                before = number;
            }
            assertTrue(before > 0);
            ends.set(true);
            int number = last.join();
            long ended = System.nanoTime();
            Process process = follow(server);
            StringBuilder output = new StringBuilder();
            try (BufferedReader printed = process.inputReader()) {
                awaitLag(printed, () -> (System.nanoTime() - ended) / 1_000_000 - PRINTING_MILLIS, output);
            } finally {
                process.destroy();
                assertEquals(0, process.waitFor(), output::toString);
            }
            assertEquals(number, copied("default"), output::toString);
            assertEquals(number, copied("second"), output::toString);
        }
    }
}
