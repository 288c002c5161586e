package io.stave.server.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.redis.RawClient;
import io.stave.server.service.Namespace;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the HTTP routes and headers as clients use them. Each test uses its own keys. */
class HttpFrontEndTest {

    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    @TempDir
    private static Path directory;

    private static Server server;

    @BeforeAll
    static void start() {
        server = TestServer.in(directory)
                .requestsPerSecond(Map.of(Namespace.of("busy"), 1L))
                .start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static HttpResponse<byte[]> send(String method, String path, BodyPublisher body, String... headers) {
        try {
            HttpRequest.Builder request = HttpRequest.newBuilder(
                            URI.create("http://localhost:" + server.httpPort() + path))
                    .method(method, body);
            if (headers.length > 0) {
                request.headers(headers);
            }
            return CLIENT.send(request.build(), BodyHandlers.ofByteArray());
        } catch (IOException | InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private static HttpResponse<byte[]> put(String path, String value, String... headers) {
        return send("PUT", path, BodyPublishers.ofString(value), headers);
    }

    private static HttpResponse<byte[]> get(String path, String... headers) {
        return send("GET", path, BodyPublishers.noBody(), headers);
    }

    private static HttpResponse<byte[]> delete(String path, String... headers) {
        return send("DELETE", path, BodyPublishers.noBody(), headers);
    }

    private static String text(HttpResponse<byte[]> response) {
        return new String(response.body(), UTF_8);
    }

    private static String header(HttpResponse<byte[]> response, String name) {
        return response.headers().firstValue(name).orElse("");
    }

    private static String tag(HttpResponse<byte[]> response) {
        return header(response, "ETag");
    }

    private static void assertRejected(int status, String code, HttpResponse<byte[]> response) {
        assertEquals(status, response.statusCode(), text(response));
        assertTrue(text(response).startsWith("{\"error\":\"" + code + "\""), text(response));
        assertEquals("application/json", header(response, "Content-Type"));
    }

    /** Sends a request and reads until the server closes the connection. */
    private static String sendRaw(String request) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.httpPort())) {
            socket.setSoTimeout(60_000);
            socket.getOutputStream().write(request.getBytes(ISO_8859_1));
            return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
        }
    }

    @Test
    void binaryValuesRoundTrip() {
        byte[] bytes = {0, -1, 13, 10, 0};
        HttpResponse<byte[]> put = send("PUT", "/kv/raw", BodyPublishers.ofByteArray(bytes), "Content-Type", "image/x");
        assertEquals(200, put.statusCode());
        String version = tag(put).replace("\"", "");
        assertEquals("{\"key\":\"raw\",\"version\":" + version + ",\"replicas\":1}\n", text(put));

        HttpResponse<byte[]> got = get("/kv/raw");
        assertArrayEquals(bytes, got.body());
        assertEquals("image/x", header(got, "Content-Type"));
        assertEquals(tag(put), tag(got));
        assertArrayEquals(
                bytes,
                get("/api/v1/keys/raw", "Accept", "application/octet-stream").body());

        HttpResponse<byte[]> head = send("HEAD", "/kv/raw", BodyPublishers.noBody());
        assertEquals("5", header(head, "Content-Length"));
        assertEquals(tag(put), tag(head));
    }

    @Test
    void storedHtmlIsServedWithASandboxPolicy() {
        put("/kv/page", "<script>", "Content-Type", "text/html");
        HttpResponse<byte[]> got = get("/kv/page");
        assertEquals("sandbox", header(got, "Content-Security-Policy"));
        assertEquals("nosniff", header(got, "X-Content-Type-Options"));
    }

    @Test
    void jsonResponseContainsTheValueInBase64() {
        String version = tag(put("/api/v1/keys/json", "world")).replace("\"", "");
        HttpResponse<byte[]> got = get("/api/v1/keys/json");
        assertEquals(
                "{\"key\":\"json\",\"value\":\"d29ybGQ=\",\"encoding\":\"base64\",\"version\":" + version
                        + ",\"ttl\":null}\n",
                text(got));
        assertEquals("application/json", header(got, "Content-Type"));
    }

    @Test
    void redisHashIsReturnedAsJsonOverHttp() throws IOException {
        try (RawClient client = new RawClient(server.redisPort())) {
            assertEquals(":2", client.call("HSET", "hash", "name", "lamp\n\"1\"", "", ""));
            HttpResponse<byte[]> got = get("/kv/hash");
            assertEquals("{\"type\":\"hash\",\"fields\":{\"name\":\"lamp\\n\\\"1\\\"\",\"\":\"\"}}\n", text(got));
            assertEquals("application/vnd.stave.hash+json", header(got, "Content-Type"));
            HttpResponse<byte[]> head = send("HEAD", "/kv/hash", BodyPublishers.noBody());
            assertEquals(Integer.toString(got.body().length), header(head, "Content-Length"));
            assertEquals("{\"type\"", text(get("/kv/hash", "Range", "bytes=0-6")));
            assertEquals(":1", client.call("HSET", "hash", new byte[] {-1}, "x"));
            assertEquals(":1", client.call("HSET", "hash", "zero", new byte[1]));
            String fields =
                    "\"fields\":{\"name\":\"lamp\\n\\\"1\\\"\",\"\":\"\"},\"fields64\":{\"_w\":\"eA\",\"emVybw\":\"AA\"}";
            assertEquals(
                    "{\"key\":\"hash\",\"type\":\"hash\"," + fields + ",\"version\":"
                            + tag(get("/kv/hash")).replace("\"", "") + ",\"ttl\":null}\n",
                    text(get("/api/v1/keys/hash")));
            // The stored encoding can be written back, as 'stave import' does.
            byte[] stored = {1, 'a', 1, '1', 1, 'b', 0, 1, 'a', 1, '2'};
            assertEquals(
                    200,
                    send("PUT", "/kv/put?type=hash", BodyPublishers.ofByteArray(stored))
                            .statusCode());
            assertEquals("[a, 2, b, ]", client.call("HGETALL", "put"));
            for (byte[] none : new byte[][] {{}, {5, 'a'}, {1, 'a'}, {-1, -1, -1, -1, -1, -1}}) {
                assertRejected(
                        400, "INVALID_REQUEST", send("PUT", "/kv/put?type=hash", BodyPublishers.ofByteArray(none)));
            }
            assertRejected(400, "INVALID_REQUEST", put("/kv/put?type=list", ""));
            assertRejected(413, "VALUE_TOO_LONG", put("/kv/put?type=hash", "x".repeat(2 << 20)));
            String operation =
                    "[{\"op\":\"put\",\"key\":\"put\",\"type\":\"hash\",\"encoding\":\"base64\",\"value\":\"AWIA\"}]";
            assertEquals(
                    200,
                    send("POST", "/api/v1/batch", BodyPublishers.ofString(operation))
                            .statusCode());
            assertEquals("[b, ]", client.call("HGETALL", "put"));
        }
    }

    @Test
    void missingKeyReturns404() {
        assertRejected(404, "KEY_NOT_FOUND", get("/kv/absent"));
        assertRejected(404, "KEY_NOT_FOUND", get("/api/v1/keys/absent"));
        assertRejected(404, "KEY_NOT_FOUND", delete("/kv/absent"));
        assertTrue(text(get("/kv/absent")).contains("\"key\":\"absent\""));
    }

    @Test
    void deletedKeyReturns404() {
        put("/kv/deleted", "x");
        HttpResponse<byte[]> deleted = delete("/api/v1/keys/deleted");
        assertTrue(text(deleted).matches("\\{\"key\":\"deleted\",\"deleted\":true,\"tombstone_version\":\\d+}\n"));
        assertEquals(404, get("/kv/deleted").statusCode());
    }

    @Test
    void keysMayContainArbitraryBytes() {
        put("/kv/any/a//b%2Fc%20d+e", "1");
        assertEquals("1", text(get("/kv/any%2Fa//b/c%20d%2Be")));
        put("/kv/?key64=_wA", "2");
        assertEquals("2", text(get("/kv/%FF%00")));
        assertTrue(text(get("/api/v1/keys?key64=%2FwA=")).startsWith("{\"key64\":\"_wA\""));
        put("/kv?key64=", "3");
        assertEquals("3", text(get("/kv/?key64=")));
        assertRejected(400, "INVALID_REQUEST", get("/kv/"));
        assertRejected(400, "KEY_TOO_LONG", get("/kv/" + "k".repeat(65_001)));
    }

    @Test
    void conditionalWritesCheckTheVersion() {
        HttpResponse<byte[]> first = put("/kv/cas", "1", "If-None-Match", "*");
        assertEquals(200, first.statusCode());
        HttpResponse<byte[]> again = put("/kv/cas", "2", "If-None-Match", "*");
        assertRejected(412, "PRECONDITION_FAILED", again);
        assertEquals(tag(first), tag(again));

        HttpResponse<byte[]> second = put("/kv/cas", "2", "If-Match", tag(first));
        assertEquals(200, second.statusCode());
        assertRejected(412, "PRECONDITION_FAILED", put("/kv/cas", "3", "If-Match", tag(first)));
        assertRejected(412, "PRECONDITION_FAILED", put("/kv/cas", "3", "If-Match", "\"no version\""));
        assertRejected(412, "PRECONDITION_FAILED", delete("/kv/cas", "If-Match", tag(first)));
        assertEquals("2", text(get("/kv/cas")));
        assertEquals(200, delete("/kv/cas", "If-Match", tag(second)).statusCode());
        assertRejected(412, "PRECONDITION_FAILED", put("/kv/cas", "3", "If-Match", "*"));
        assertRejected(400, "INVALID_REQUEST", put("/kv/cas", "3", "If-None-Match", "\"1\""));
    }

    @Test
    void conditionalReadsCheckTheVersion() {
        String tag = tag(put("/kv/known", "1"));
        HttpResponse<byte[]> known = get("/kv/known", "If-None-Match", "\"7\", W/" + tag);
        assertEquals(304, known.statusCode());
        assertEquals(tag, tag(known));
        assertEquals(200, get("/kv/known", "If-None-Match", "\"0\"").statusCode());
        assertEquals(200, get("/kv/known", "If-Match", tag).statusCode());
        assertRejected(412, "PRECONDITION_FAILED", get("/kv/known", "If-Match", "\"0\""));
    }

    @Test
    void rangeRequestsReturnPartialContent() {
        String tag = tag(put("/kv/part", "0123456789"));
        HttpResponse<byte[]> part = get("/kv/part", "Range", "bytes=2-4");
        assertEquals(206, part.statusCode());
        assertEquals("234", text(part));
        assertEquals("bytes 2-4/10", header(part, "Content-Range"));
        assertEquals("89", text(get("/kv/part", "Range", "bytes=8-99")));
        assertEquals("789", text(get("/kv/part", "Range", "bytes=-3")));
        assertEquals("9", text(get("/kv/part", "Range", "bytes=9-", "If-Range", tag)));
        assertEquals(
                200, get("/kv/part", "Range", "bytes=9-", "If-Range", "\"0\"").statusCode());
        assertEquals(200, get("/kv/part", "Range", "bytes=0-1,3-4").statusCode());
        HttpResponse<byte[]> none = get("/kv/part", "Range", "bytes=10-");
        assertRejected(416, "NO_SUCH_RANGE", none);
        assertEquals("bytes */10", header(none, "Content-Range"));
    }

    private void assertTtl(String ttl, long seconds) {
        long began = System.nanoTime();
        assertTrue(text(put("/kv/ttl?ttl=" + ttl, "x")).contains("\"expires\":\""));
        long left = new JsonObject(text(get("/api/v1/keys/ttl"))).getLong("ttl");
        assertTrue(left <= seconds && left >= seconds - (System.nanoTime() - began) / 1_000_000_000, left + " s");
    }

    @Test
    void ttlParameterSetsTheExpiryAndIsValidated() {
        assertTtl("2h", 7200);
        assertFalse(header(get("/kv/ttl"), "Stave-Expires").isEmpty());
        assertTtl("90", 90);
        put("/kv/ttl", "x");
        assertTrue(text(get("/api/v1/keys/ttl")).contains("\"ttl\":null"));
        for (String wrong : List.of("0", "-1", "1x", "", "40000d", "9999999999")) {
            assertRejected(400, "INVALID_REQUEST", put("/kv/ttl?ttl=" + wrong, "x"));
        }
        assertRejected(400, "INVALID_REQUEST", put("/kv/ttl?tll=9", "x"));
    }

    @Test
    void namespacesAreIsolated() {
        put("/kv/spaced?namespace=one", "1");
        put("/kv/spaced", "2", "Stave-Namespace", "two");
        assertEquals("1", text(get("/kv/spaced", "Stave-Namespace", "one")));
        assertEquals("2", text(get("/kv/spaced?namespace=two")));
        assertEquals(404, get("/kv/spaced").statusCode());
        assertRejected(400, "INVALID_NAMESPACE", get("/kv/spaced?namespace=a/b"));
    }

    @Test
    void namespaceRateLimitIsEnforced() {
        HttpResponse<byte[]> last = get("/kv/a?namespace=busy");
        for (int i = 0; i < 2; i++) {
            last = get("/kv/a?namespace=busy");
        }
        assertRejected(429, "TOO_MANY_REQUESTS", last);
        assertEquals("1", header(last, "Retry-After"));
    }

    @Test
    void requestsWithTheSameIdempotencyKeyExecuteOnce() {
        HttpResponse<byte[]> first = put("/kv/once", "1", "Idempotency-Key", "a", "If-None-Match", "*");
        HttpResponse<byte[]> again = put("/kv/once", "1", "Idempotency-Key", "a", "If-None-Match", "*");
        assertEquals(200, again.statusCode());
        assertEquals(tag(first), tag(again));
        first = put("/kv/lock?ttl=1h", "1", "Idempotency-Key", "lock");
        assertEquals(
                text(first),
                text(put("/kv/lock?ttl=1h", "1", "Idempotency-Key", "lock")),
                "the retry should report the same expiry");
        assertRejected(422, "IDEMPOTENCY_KEY_REUSED", put("/kv/once", "2", "Idempotency-Key", "a"));
        assertRejected(422, "IDEMPOTENCY_KEY_REUSED", delete("/kv/once", "Idempotency-Key", "a"));
        assertEquals(200, delete("/kv/once", "Idempotency-Key", "b").statusCode());
        assertEquals(200, delete("/kv/once", "Idempotency-Key", "b").statusCode());
        BodyPublisher large = BodyPublishers.ofByteArray(new byte[(1 << 20) + 1]);
        assertRejected(413, "VALUE_TOO_LONG", send("PUT", "/kv/once", large, "Idempotency-Key", "c"));
    }

    private static HttpResponse<byte[]> batch(String json, String... headers) {
        return send("POST", "/api/v1/batch", BodyPublishers.ofString(json), headers);
    }

    @Test
    void batchesAreAtomic() {
        HttpResponse<byte[]> done = batch("{\"operations\": ["
                + "{\"op\": \"put\", \"key\": \"batch/a\", \"value\": \"ä\", \"ttl\": \"1h\", \"if\": \"absent\"},"
                + "{\"op\": \"put\", \"key64\": \"YmF0Y2gvYg\", \"value\": \"AAEC\", \"encoding\": \"base64\"},"
                + "{\"op\": \"delete\", \"key\": \"batch/c\"},"
                + "{\"op\": \"check\", \"key\": \"batch/d\", \"if\": \"absent\"}]}");
        assertTrue(
                text(done)
                        .matches("\\{\"replicas\":1,\"results\":\\[\\{\"key\":\"batch/a\",\"version\":\\d+},"
                                + "\\{\"key\":\"batch/b\",\"version\":\\d+},"
                                + "\\{\"key\":\"batch/c\",\"deleted\":false},"
                                + "\\{\"key\":\"batch/d\",\"checked\":true}]}\n"),
                text(done));
        assertEquals("ä", text(get("/kv/batch/a")));
        assertArrayEquals(new byte[] {0, 1, 2}, get("/kv/batch/b").body());

        HttpResponse<byte[]> refused = batch(
                "[{\"op\":\"delete\",\"key\":\"batch/a\"}," + "{\"op\":\"delete\",\"key\":\"batch/b\",\"if\":1}]");
        assertRejected(412, "PRECONDITION_FAILED", refused);
        assertTrue(text(refused).contains("\"key\":\"batch/b\""), text(refused));
        assertTrue(text(refused).contains("operation 2"), text(refused));
        assertEquals(200, get("/kv/batch/a").statusCode());
    }

    @Test
    void nonAtomicBatchAppliesOperationsIndependently() {
        String puts = "[{\"op\":\"put\",\"key\":\"each/a\",\"value\":\"1\"},{\"op\":\"delete\",\"key\":\"each/b\"},"
                + "{\"op\":\"put\",\"key\":\"each/a\",\"value\":\"2\"}";
        String path = "/api/v1/batch?atomic=false";
        HttpResponse<byte[]> done = send("POST", path, BodyPublishers.ofString(puts + "]"));
        assertTrue(
                text(done)
                        .matches(
                                ".*\\[\\{\"key\":\"each/a\",\"version\":\\d+},\\{\"key\":\"each/b\",\"deleted\":false},"
                                        + "\\{\"key\":\"each/a\",\"version\":\\d+}]}\n"),
                text(done));
        assertEquals("2", text(get("/kv/each/a")));
        String condition = puts + ",{\"op\":\"delete\",\"key\":\"each/a\",\"if\":\"present\"}]";
        assertRejected(400, "INVALID_REQUEST", send("POST", path, BodyPublishers.ofString(condition)));
        assertRejected(400, "INVALID_REQUEST", send("POST", path + "s", BodyPublishers.ofString(puts + "]")));
        assertEquals("2", text(get("/kv/each/a")));
    }

    @Test
    void invalidBatchesGiveHelpfulErrors() {
        for (String wrong : List.of(
                "",
                "x",
                "{}",
                "[1]",
                "[{}]",
                "[{\"op\":\"put\"}]",
                "[{\"op\":\"put\",\"key\":\"a\"}]",
                "[{\"op\":\"get\",\"key\":\"a\"}]",
                "[{\"op\":\"check\",\"key\":\"a\"}]",
                "[{\"op\":\"put\",\"key\":\"a\",\"value\":{}}]",
                "[{\"op\":\"put\",\"key\":\"a\",\"value\":null}]",
                "[{\"op\":\"put\",\"key\":\"a\",\"value\":\"!\",\"encoding\":\"base64\"}]",
                "[{\"op\":\"put\",\"key\":\"a\",\"value\":\"a\",\"tll\":3}]",
                "[{\"op\":\"delete\",\"key\":\"a\",\"if\":\"new\"}]",
                "[{\"op\":\"delete\",\"key\":\"a\"}",
                "[{\"op\":\"delete\",\"key\":\"a\"}] 1")) {
            assertRejected(400, "INVALID_REQUEST", batch(wrong));
        }
        assertRejected(413, "BATCH_TOO_LONG", batch(" ".repeat((1 << 20) + 1)));
    }

    @Test
    void keysAreListedInPages() {
        for (String key : List.of("b", "a", "%FF", "c")) {
            put("/kv/" + key + "?namespace=list", "x");
        }
        String first = text(get("/api/v1/keys?namespace=list&limit=3"));
        assertTrue(
                first.startsWith("{\"keys\":[{\"key\":\"a\"},{\"key\":\"b\"},{\"key\":\"c\"}],\"cursor\":\""), first);
        String cursor = first.replaceAll(".*\"cursor\":\"(.*)\"}\n", "$1");
        assertEquals(
                "{\"keys\":[{\"key64\":\"_w\"}]}\n", text(get("/api/v1/keys?namespace=list&limit=3&cursor=" + cursor)));
        assertEquals("{\"keys\":[{\"key\":\"b\"}]}\n", text(get("/api/v1/keys?namespace=list&prefix=b")));
        assertRejected(400, "INVALID_REQUEST", get("/api/v1/keys?limit=0"));
    }

    @Test
    void largeValuesAreStreamedInChunks() {
        byte[] value = new byte[(20 << 20) + 12_345];
        new Random(1).nextBytes(value);
        HttpResponse<byte[]> put = send("PUT", "/kv/long", BodyPublishers.ofByteArray(value), "Content-Type", "a/b");
        assertEquals(200, put.statusCode(), text(put));
        HttpResponse<byte[]> got = get("/kv/long");
        assertArrayEquals(value, got.body());
        assertEquals(tag(put), tag(got));
        int from = (3 << 20) - 1;
        int to = (5 << 20) + 2;
        assertArrayEquals(
                Arrays.copyOfRange(value, from, to),
                get("/kv/long", "Range", "bytes=" + from + "-" + (to - 1)).body());
        assertRejected(406, "VALUE_TOO_LONG", get("/api/v1/keys/long"));
        assertEquals(
                412,
                send("PUT", "/kv/long", BodyPublishers.ofByteArray(value), "If-None-Match", "*")
                        .statusCode());
        assertEquals(200, delete("/kv/long").statusCode());
    }

    @Test
    void requestBodyWithoutContentLengthIsStored() {
        for (int length : new int[] {0, 10, 100_000, 1 << 20, (1 << 20) + 1, 3 << 20}) {
            byte[] value = new byte[length];
            new Random(length).nextBytes(value);
            BodyPublisher unknown = BodyPublishers.fromPublisher(BodyPublishers.ofByteArray(value));
            assertEquals(200, send("PUT", "/kv/unknown", unknown).statusCode());
            assertArrayEquals(value, get("/kv/unknown").body());
        }
    }

    @Test
    void pipelinedRequestsAreAnsweredInOrder() throws IOException {
        String responses = sendRaw("PUT /kv/line HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\none"
                + "GET /kv/line HTTP/1.1\r\nHost: localhost\r\n\r\n"
                + "GET /kv/none HTTP/1.1\r\nHost: localhost\r\n\r\n"
                + "PUT /kv/line HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\ntwo"
                + "GET /kv/line HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        assertTrue(responses.matches("(?s).*\r\n\r\none.*KEY_NOT_FOUND.*\r\n\r\ntwo"), responses);
    }

    @Test
    void expect100ContinueIsAnsweredOnlyForValidRequests() throws IOException {
        String put = "PUT /kv/asked%s HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nConnection: close\r\n"
                + "Content-Length: 3\r\n\r\n%s";
        assertTrue(sendRaw(put.formatted("", "one")).startsWith("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n"));
        String refused = sendRaw(put.formatted("?ttl=x", ""));
        assertTrue(refused.startsWith("HTTP/1.1 400 Bad Request\r\n"), refused);
    }

    @Test
    void putWithATruncatedBodyIsNotStored() throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.httpPort())) {
            OutputStream out = socket.getOutputStream();
            out.write("PUT /kv/half HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\n12345".getBytes(UTF_8));
        }
        assertEquals(404, get("/kv/half").statusCode());
    }

    @Test
    void crossOriginAndDnsRebindingRequestsAreRejected() throws IOException {
        String get = "GET /kv/x HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n";
        for (String host : List.of("localhost", "LOCALHOST:80", "127.0.0.1:1", "127.1.2.3", "[::1]:7379")) {
            assertTrue(sendRaw(get.formatted(host)).startsWith("HTTP/1.1 404"), host);
        }
        for (String host :
                List.of("example.com", "127.0.0.1.example.com", "abc.de", "10.0.0.1", "999.0.0.1", "[::2]", "")) {
            assertTrue(sendRaw(get.formatted(host)).startsWith("HTTP/1.1 421"), host);
        }
        assertRejected(403, "FOREIGN_ORIGIN", put("/kv/x", "x", "Origin", "http://example.com"));
        assertRejected(403, "FOREIGN_ORIGIN", get("/kv/x", "Origin", "null"));
        assertRejected(403, "FOREIGN_ORIGIN", get("/kv/x", "Sec-Fetch-Site", "cross-site"));
        assertEquals(
                404,
                get("/kv/x", "Origin", "http://localhost:" + server.httpPort()).statusCode());
        assertEquals(200, get("/livez", "Origin", "http://example.com").statusCode());
    }

    @Test
    void unsupportedRequestsGiveHelpfulErrors() throws IOException {
        assertRejected(404, "NOT_FOUND", get("/kvx/a"));
        HttpResponse<byte[]> post = send("POST", "/kv/a", BodyPublishers.ofString("x"));
        assertRejected(405, "METHOD_NOT_ALLOWED", post);
        assertEquals("GET, HEAD, PUT, DELETE", header(post, "Allow"));
        assertRejected(400, "INVALID_REQUEST", get("/kv/a", "X-Consistency-Level", "most"));
        assertEquals(404, get("/kv/a", "X-Consistency-Level", "all").statusCode());
        assertRejected(400, "INVALID_REQUEST", put("/kv/a", "x", "Content-Range", "bytes 1-1/2"));
        assertEquals("0", header(get("/kv/a", "X-Consistency-Level", "one"), "Stave-Lag"));
        assertEquals("0", header(get("/api/v1/keys", "X-Consistency-Level", "one"), "Stave-Lag"));
        assertEquals("", header(get("/kv/a"), "Stave-Lag"));

        String end = "Host: localhost\r\nConnection: close\r\n\r\n";
        assertTrue(sendRaw("PUT /kv/a HTTP/1.1\r\n" + end).startsWith("HTTP/1.1 411"));
        assertTrue(sendRaw("GET /kv/%zz HTTP/1.1\r\n" + end).startsWith("HTTP/1.1 400"));
        assertTrue(sendRaw("no request\r\n\r\n").startsWith("HTTP/1.0 400"));
        assertTrue(
                sendRaw("GET /" + "x".repeat(300_000) + " HTTP/1.1\r\n" + end).startsWith("HTTP/1.0 414"));
        assertTrue(sendRaw("GET / HTTP/1.1\r\nx: " + "x".repeat(40_000) + "\r\n" + end)
                .startsWith("HTTP/1.1 431"));
    }

    @Test
    void healthAndMetricsEndpointsRespond() {
        assertEquals("live\n", text(get("/livez")));
        assertEquals("ready\n", text(get("/readyz")));
        assertTrue(text(get("/metrics")).contains("stave_server_requests_seconds_count{command=\"get\""));
        String status = text(get("/api/v1/status"));
        assertTrue(status.contains("\"ready\":true"), status);
        assertTrue(status.contains("\"free_bytes\":"), status);
    }

    @Test
    void checkpointIsTakenWhileTheServerRuns() {
        put("/kv/kept", "1");
        assertRejected(405, "METHOD_NOT_ALLOWED", get("/api/v1/checkpoint"));
        HttpResponse<byte[]> taken = send("POST", "/api/v1/checkpoint", BodyPublishers.noBody());
        assertEquals(200, taken.statusCode(), text(taken));
        assertTrue(Files.exists(directory.resolve("checkpoint").resolve("MANIFEST")));
    }
}
