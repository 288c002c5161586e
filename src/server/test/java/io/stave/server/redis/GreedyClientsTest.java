package io.stave.server.redis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.Main;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a server with the minimum heap survives any request and keeps serving other clients. */
@Tag("long")
class GreedyClientsTest {

    /** The server exits on the first OutOfMemoryError, so that none goes unnoticed. */
    private static final String[] FLAGS = {"-Xmx64m", "-XX:+ExitOnOutOfMemoryError", "-XX:+UseSerialGC"};

    private static final int CLIENTS = 4;
    private static final int REPEATED = 15;
    private static final int MANY = 20_001;
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    @TempDir
    static Path directory;

    private static Process server;
    private static int http;
    private static int redis;

    @BeforeAll
    static void start() throws IOException {
        List<String> words = new ArrayList<>();
        words.add(ProcessHandle.current().info().command().orElse("java"));
        Collections.addAll(words, FLAGS);
        Collections.addAll(words, "-cp", System.getProperty("java.class.path"), Main.class.getName(), "serve");
        Collections.addAll(words, "--data", directory.resolve("data").toString());
        Collections.addAll(words, "--durability", "os", "--http-port", "0", "--redis-port", "0");
        server = new ProcessBuilder(words)
                .redirectError(directory.resolve("log").toFile())
                .start();
        BufferedReader output =
                new BufferedReader(new InputStreamReader(server.getInputStream(), StandardCharsets.UTF_8));
        for (String line = output.readLine(); redis == 0; line = output.readLine()) {
            assertTrue(line != null, "the server did not start");
            if (line.matches(" *curl http.*/kv/hello")) {
                http = Integer.parseInt(line.replaceAll(".*:(\\d+)/kv/hello", "$1"));
            } else if (line.contains("redis-cli -p")) {
                redis = Integer.parseInt(line.replaceAll(".*-p (\\d+).*", "$1"));
            }
        }
    }

    @AfterAll
    static void stop() {
        server.destroyForcibly();
    }

    private static byte[] repeated(byte[] command, int times) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (int i = 0; i < times; i++) {
            all.writeBytes(command);
        }
        return all.toByteArray();
    }

    /** A command with {@code count} arguments: the first two name large values, and the rest are numbers. */
    private static byte[] command(String name, int count) {
        Object[] words = new Object[count];
        for (int i = 0; i < count; i++) {
            words[i] = i == 0 ? name : i;
        }
        return RawClient.command(words);
    }

    /** Many clients send the same request and read nothing. */
    private static void send(String what, byte[]... parts) throws Exception {
        List<RawClient> clients = new ArrayList<>();
        try {
            for (int i = 0; i < CLIENTS; i++) {
                RawClient client = new RawClient(redis);
                clients.add(client);
                Thread thread = new Thread(() -> {
                    try {
                        for (byte[] part : parts) {
                            client.send(part);
                        }
                    } catch (SocketException e) {
                        // The server or the test has closed this connection.
                    } catch (IOException e) {
                        throw new AssertionError(e);
                    }
                });
                thread.setDaemon(true);
                thread.start();
            }
            assertOtherClientsAreServed(what);
        } finally {
            for (RawClient client : clients) {
                client.close();
            }
        }
    }

    private static void assertOtherClientsAreServed(String what) throws Exception {
        HttpRequest probe = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + http + "/livez"))
                .timeout(Duration.ofSeconds(60))
                .build();
        try (RawClient other = new RawClient(redis)) {
            assertEquals("+PONG", other.call("PING"), what);
            assertEquals("+OK", other.call("SET", "small", "1"), what);
            assertEquals("1", other.call("GET", "small"), what);
        } catch (IOException e) {
            throw new AssertionError(what + "; server log: " + Files.readString(directory.resolve("log")), e);
        }
        assertEquals(200, HTTP.send(probe, BodyHandlers.ofString()).statusCode(), what);
    }

    private static void putLongValues() throws IOException {
        String value = "v".repeat(900_000);
        try (RawClient client = new RawClient(redis)) {
            for (String key : new String[] {"1", "2"}) {
                String reply = "-";
                while (reply.startsWith("-TRYAGAIN") || reply.equals("-")) {
                    reply = client.call("SET", key, value);
                }
                assertEquals("+OK", reply);
            }
        }
    }

    @Test
    void noRedisCommandCanExhaustTheServersHeap() throws Exception {
        String names;
        try (RawClient client = new RawClient(redis)) {
            names = client.call("COMMAND", "LIST");
        }
        for (String name : names.substring(1, names.length() - 1).split(", ")) {
            putLongValues();
            send(name, repeated(command(name, 2), REPEATED), repeated(command(name, 3), REPEATED), command(name, MANY));
        }
    }
}
