package io.stave.server.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests clients that request as much as possible and read nothing, on all routes and methods at once, with and without
 * a token. The server has the minimum heap and must keep serving other clients.
 */
@Tag("long")
class GreedyClientsTest {

    private static final int FEW = 5;
    private static final int MANY = 60;
    private static final int MIB = 1 << 20;
    private static final String TOKEN = "one";

    /** An HTTP/2 preface with an initial window of zero, so that no response can be sent. */
    private static final String PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\6\4\0\0\0\0\0\0\4\0\0\0\0";

    private final List<SocketChannel> greedy = new ArrayList<>();
    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private int port;

    private static String http1(String line, String headers, String body) {
        return line + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n" + body;
    }

    private static String literal(String name, String value) {
        return "\0" + (char) name.length() + name + (char) value.length() + value;
    }

    private static String frame(int type, int flags, int stream, String payload) {
        int length = payload.length();
        return "" + (char) (length >> 16) + (char) (length >> 8 & 0xFF) + (char) (length & 0xFF) + (char) type
                + (char) flags + "\0\0" + (char) (stream >> 8) + (char) (stream & 0xFF) + payload;
    }

    /** 100 single-message calls, each of which stays in flight until the client reads. */
    private static String calls(String path, String token, String message) {
        StringBuilder calls = new StringBuilder(PREFACE);
        int length = message.length();
        String body = "\0\0" + (char) (length >> 16) + (char) (length >> 8 & 0xFF) + (char) (length & 0xFF) + message;
        for (int stream = 1; stream < 200; stream += 2) {
            calls.append(frame(
                    1,
                    4,
                    stream,
                    literal(":method", "POST")
                            + literal(":scheme", "http")
                            + literal(":path", path)
                            + literal(":authority", "localhost")
                            + literal("content-type", "application/grpc")
                            + literal("authorization", "Bearer " + token)));
            calls.append(frame(0, message.isEmpty() ? 0 : 1, stream, message.isEmpty() ? "\0\0\17\0\0x" : body));
        }
        return calls.toString();
    }

    /** 100 list requests over HTTP/2. */
    private static String lists() {
        StringBuilder lists = new StringBuilder(PREFACE);
        for (int stream = 1; stream < 200; stream += 2) {
            lists.append(frame(
                    1,
                    5,
                    stream,
                    literal(":method", "GET")
                            + literal(":scheme", "http")
                            + literal(":path", "/api/v1/keys?limit=10000")
                            + literal(":authority", "localhost")
                            + literal("authorization", "Bearer " + TOKEN)));
        }
        return lists.toString();
    }

    /** A batch with enough short keys to fill a list page. */
    private static byte[] manyKeys() {
        StringBuilder batch = new StringBuilder("[");
        for (int i = 0; i < 10_000; i++) {
            batch.append(i == 0 ? "" : ",")
                    .append("{\"op\":\"put\",\"key\":\"key")
                    .append(i)
                    .append("\",\"value\":\"\"}");
        }
        return batch.append(']').toString().getBytes(ISO_8859_1);
    }

    private static List<String> requests() {
        String authorization = "Authorization: Bearer " + TOKEN + "\r\n";
        List<String> requests = new ArrayList<>();
        for (String path : List.of(
                "/kv/big",
                "/api/v1/keys/big",
                "/api/v1/keys?limit=10000",
                "/metrics",
                "/api/v1/status",
                "/api/v1/live",
                "/api/v1/namespaces",
                "/readyz",
                "/api/v1/openapi.json")) {
            requests.add(http1("GET " + path, authorization, "").repeat(300));
        }
        requests.add(http1("GET /console.js", "", "").repeat(300));
        requests.add(http1("PUT /kv/half", authorization + "Content-Length: " + MIB + "\r\n", "x".repeat(MIB - 1)));
        requests.add(http1("PUT /kv/half", "Content-Length: 9\r\nX: " + "x".repeat(30_000) + "\r\n", ""));
        requests.add("GET /kv/" + "x".repeat(250_000));
        String delete = "{\"op\":\"delete\",\"key\":\"a\"},";
        String batch = "[" + delete.repeat(9_999) + delete.replace("},", "}]");
        requests.add(http1("POST /api/v1/batch", authorization + "Content-Length: " + batch.length() + "\r\n", batch)
                .repeat(3));
        for (String method : List.of("Get", "Download", "Put", "Delete", "Add")) {
            requests.add(calls("/stave.v1.Store/" + method, TOKEN, "\22\3big"));
        }
        requests.add(calls("/stave.v1.Store/List", TOKEN, "\60\1"));
        requests.add(calls("/stave.v1.Store/Batch", TOKEN, "\22\5\12\1a\40\1".repeat(1_000)));
        requests.add(calls("/stave.v1.Store/Upload", TOKEN, "\12\5\22\3big"));
        requests.add(calls("/grpc.health.v1.Health/Check", "", ""));
        requests.add(calls("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", TOKEN, "\72\1a"));
        return requests;
    }

    /** Sends until the server stops reading. */
    private void send(int clients, String request) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(request.getBytes(ISO_8859_1));
        for (int i = 0; i < clients; i++) {
            SocketChannel channel = SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            channel.configureBlocking(false);
            greedy.add(channel);
            ByteBuffer rest = bytes.duplicate();
            try {
                while (rest.hasRemaining() && channel.write(rest) > 0) {
                    Thread.onSpinWait();
                }
            } catch (IOException e) {
                // The client was rejected.
            }
        }
    }

    private int statusOf(String method, String path, byte[] body) throws InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://localhost:" + port + path))
                .timeout(Duration.ofSeconds(10))
                .header("Authorization", "Bearer " + TOKEN)
                .method(method, body.length == 0 ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body))
                .build();
        try {
            HttpResponse<byte[]> response = client.send(request, BodyHandlers.ofByteArray());
            return response.statusCode();
        } catch (IOException e) {
            return 0;
        }
    }

    @Test
    void clientsThatNeverReadResponsesDoNotStarveOtherClients(@TempDir Path directory) throws Exception {
        serve(directory, FEW, requests(), MIB);
    }

    /** Input in small fragments uses many times its size in memory, and so does a call. */
    @Test
    void manyClientsSendingTinyFragmentsDoNotStarveOtherClients(@TempDir Path directory) throws Exception {
        String authorization = "Authorization: Bearer " + TOKEN + "\r\n";
        serve(
                directory,
                MANY,
                List.of(
                        "GET /kv/a HTTP/1.1\r\nHost: localhost\r\n" + "a:\r\n".repeat(7_900),
                        http1(
                                "PUT /kv/half",
                                authorization + "Transfer-Encoding: chunked\r\n",
                                "1\r\na\r\n".repeat(20_000)),
                        calls("/stave.v1.Store/Get", TOKEN, "\22\3big"),
                        lists()),
                100);
    }

    /** {@code length} is the size of the value that a well-behaved client writes concurrently. */
    private void serve(Path directory, int clients, List<String> requests, int length) throws Exception {
        byte[] digest = MessageDigest.getInstance("SHA-256").digest(TOKEN.getBytes(ISO_8859_1));
        Files.writeString(
                directory.resolve("tokens"), "one admin * " + HexFormat.of().formatHex(digest) + "\n");
        Process server = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx64m",
                        "-cp",
                        System.getProperty("java.class.path"),
                        "io.stave.server.Main",
                        "serve",
                        "--data=" + directory,
                        "--http-port=0",
                        "--redis-port=0",
                        "--durability=os")
                .redirectErrorStream(true)
                .start();
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        try (BufferedReader lines = server.inputReader()) {
            for (String line = lines.readLine(); port == 0; line = lines.readLine()) {
                port = line.endsWith("/kv/hello") && !line.contains("PUT")
                        ? Integer.parseInt(line.replaceAll(".*:(\\d+)/.*", "$1"))
                        : 0;
            }
            Thread reader = new Thread(() -> {
                try {
                    server.getInputStream().transferTo(log);
                } catch (IOException e) {
                    // The server has exited.
                }
            });
            reader.start();
            assertEquals(200, statusOf("PUT", "/kv/big", new byte[MIB]));
            assertEquals(200, statusOf("POST", "/api/v1/batch", manyKeys()));
            for (String request : requests) {
                send(clients, request);
            }
            // Allow for a busy machine. A server that is out of memory would never respond.
            long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            int status;
            do {
                status = statusOf("PUT", "/kv/other", new byte[length]);
            } while (status != 200 && server.isAlive() && System.nanoTime() < until);
            assertEquals(200, status, log.toString());
            assertEquals(200, statusOf("GET", "/livez", new byte[0]));
            assertEquals(200, statusOf("GET", "/kv/other", new byte[0]));
            for (SocketChannel channel : greedy) {
                channel.close();
            }
            server.toHandle().destroy(); // unlike Process.destroy, it leaves the output open
            assertTrue(server.waitFor(60, TimeUnit.SECONDS), log::toString);
            reader.join();
            assertTrue(!log.toString().contains("OutOfMemory"), log.toString());
        } finally {
            server.destroyForcibly();
        }
    }
}
