package io.stave.server.http;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.service.Namespace;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests following changes over HTTP, by polling and with server-sent events. */
@Tag("long")
class ChangeFeedTest {

    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    @TempDir
    private Path directory;

    private Server server;

    @BeforeEach
    void start() {
        server = TestServer.in(directory).durability(Durability.SYNC).start();
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create("http://localhost:" + server.httpPort() + path));
    }

    private void put(String key, String value) throws IOException, InterruptedException {
        HttpRequest put =
                request("/kv/" + key).PUT(BodyPublishers.ofString(value)).build();
        assertTrue(CLIENT.send(put, BodyHandlers.discarding()).statusCode() < 300);
    }

    private void delete(String key) throws IOException, InterruptedException {
        HttpRequest delete = request("/kv/" + key).DELETE().build();
        assertTrue(CLIENT.send(delete, BodyHandlers.discarding()).statusCode() < 300);
    }

    private CompletableFuture<HttpResponse<String>> poll(String query) {
        return CLIENT.sendAsync(request("/api/v1/changes?" + query).build(), BodyHandlers.ofString());
    }

    private JsonObject changes(String query) {
        HttpResponse<String> response = poll(query).join();
        assertEquals(200, response.statusCode(), response.body());
        return new JsonObject(response.body());
    }

    private static List<String> keys(JsonObject response) {
        List<String> keys = new ArrayList<>();
        for (Object change : response.getJsonArray("changes")) {
            JsonObject one = (JsonObject) change;
            keys.add((one.getBoolean("deleted") ? "-" : "") + one.getString("key"));
        }
        return keys;
    }

    @Test
    void longPollWaitsForAChangeUnderThePrefix() throws Exception {
        put("before", "1");
        String cursor = changes("prefix=a").getString("cursor");
        CompletableFuture<HttpResponse<String>> waiting = poll("prefix=a&wait=1m&after=" + cursor);
        put("b", "1");
        assertFalse(waiting.isDone());
        put("a1", "1");
        JsonObject response = new JsonObject(waiting.join().body());
        assertEquals(List.of("a1"), keys(response));
        delete("a1");
        assertEquals(List.of("-a1"), keys(changes("prefix=a&wait=1m&after=" + response.getString("cursor"))));
        assertEquals(List.of("b", "a1", "-a1"), keys(changes("wait=1m&after=" + cursor)));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void changeFeedPollReturnsEveryAcknowledgedWrite(boolean syncs) throws Exception {
        Durability durability = syncs ? Durability.SYNC : Durability.OS;
        server.close();
        server = TestServer.in(directory).durability(durability).start();
        String cursor = changes("").getString("cursor");
        for (int i = 0; i < 50; i++) {
            put("k" + i, "1");
            JsonObject page = changes("after=" + cursor);
            assertEquals(List.of("k" + i), keys(page));
            assertFalse(page.getBoolean("more"));
            assertEquals(0, page.getLong("lag_millis"));
            cursor = page.getString("cursor");
        }
        put("earlier", "1".repeat(2_000_000));
        HttpResponse<String> idle =
                poll("after=" + changes("").getString("cursor")).join();
        assertEquals(List.of(), keys(new JsonObject(idle.body())));
        assertEquals("0", idle.headers().firstValue("Stave-Lag").orElseThrow());
    }

    private HttpResponse<InputStream> openEvents() throws IOException, InterruptedException {
        return CLIENT.send(
                request("/api/v1/changes").header("Accept", "text/event-stream").build(), BodyHandlers.ofInputStream());
    }

    @Test
    void serverSentEventsDisableProxyBuffering() throws Exception {
        HttpResponse<InputStream> stream = openEvents();
        stream.body().close();
        assertEquals(List.of("no"), stream.headers().allValues("X-Accel-Buffering"));
    }

    @Test
    void rateLimitedEventSourceIsToldToReconnect() throws Exception {
        server.close();
        server = TestServer.in(directory)
                .requestsPerSecond(Map.of(Namespace.DEFAULT, 1L))
                .start();
        while (true) {
            HttpResponse<InputStream> stream = openEvents();
            try (InputStream body = stream.body()) {
                assertEquals(200, stream.statusCode());
                if (body.read() == ':') {
                    String rest = new String(body.readAllBytes(), StandardCharsets.UTF_8);
                    assertTrue(rest.matches(" TOO_MANY_REQUESTS: .*\nretry: 1000\n"), rest);
                    return;
                }
            }
        }
    }

    @Test
    void changeFeedCursorWithOneWrongCharacterIsRejected() {
        String cursor = changes("").getString("cursor");
        for (int i = 0; i < cursor.length(); i++) {
            String wrong = cursor.substring(0, i) + (cursor.charAt(i) == 'z' ? 'y' : 'z') + cursor.substring(i + 1);
            assertEquals(400, poll("after=" + wrong).join().statusCode(), wrong);
        }
    }

    @Test
    void keyListingReturnsAChangeFeedCursorForLaterChanges() throws Exception {
        put("a1", "1");
        put("a2", "1");
        HttpResponse<String> list = CLIENT.send(
                request("/api/v1/keys?prefix=a&limit=1&changes=true").build(), BodyHandlers.ofString());
        String cursor = new JsonObject(list.body()).getString("changes");
        assertEquals(List.of(), keys(changes("prefix=a&after=" + cursor)));
        delete("a2");
        assertEquals(List.of("-a2"), keys(changes("prefix=a&wait=1m&after=" + cursor)));
    }

    private static JsonObject entry(JsonObject response, String list, int place) {
        return response.getJsonArray(list).getJsonObject(place);
    }

    /** A response carries up to 1 MiB of values. For larger ones it gives only the length. */
    @Test
    void changeFeedIncludesValuesUpToTheResponseSizeLimit() throws Exception {
        String cursor = changes("").getString("cursor");
        put("a", "1");
        put("b", "x".repeat(600_000));
        put("c", "x".repeat(600_000));
        put("d", "x".repeat(2_000_000));
        delete("a");
        assertFalse(entry(changes("wait=1m&after=" + cursor), "changes", 0).containsKey("value"));
        JsonObject first = changes("values=true&wait=1m&after=" + cursor);
        assertEquals(
                600_000,
                entry(first, "changes", first.getJsonArray("changes").size() - 1)
                        .getBinary("value")
                        .length);
        assertTrue(first.getBoolean("more"));
        JsonObject second = changes("values=true&after=" + first.getString("cursor"));
        assertEquals(List.of("c", "d", "-a"), keys(second));
        assertEquals(600_000, entry(second, "changes", 0).getBinary("value").length);
        assertEquals(2_000_000, entry(second, "changes", 1).getInteger("length"));
        assertFalse(entry(second, "changes", 1).containsKey("value"));
        assertFalse(entry(second, "changes", 2).containsKey("value"));
    }

    @Test
    void keyListingWithValuesIsPagedByResponseSize() throws Exception {
        for (int i = 0; i < 5; i++) {
            put("a" + i, String.valueOf(i).repeat(500_000));
        }
        put("b", "x".repeat(2_000_000));
        String cursor = "";
        List<Integer> lengths = new ArrayList<>();
        while (cursor != null) {
            HttpResponse<String> list =
                    CLIENT.send(request("/api/v1/keys?values=true" + cursor).build(), BodyHandlers.ofString());
            assertEquals(200, list.statusCode(), list.body());
            assertTrue(list.body().length() < 2_000_000);
            JsonObject page = new JsonObject(list.body());
            for (int i = 0; i < page.getJsonArray("keys").size(); i++) {
                JsonObject entry = entry(page, "keys", i);
                assertTrue(entry.getLong("version") > 0);
                byte[] value = entry.getBinary("value");
                assertTrue(value == null || value[0] == '0' + lengths.size());
                lengths.add(value == null ? -entry.getInteger("length") : value.length);
            }
            cursor = page.containsKey("cursor") ? "&cursor=" + page.getString("cursor") : null;
        }
        assertEquals(List.of(500_000, 500_000, 500_000, 500_000, 500_000, -2_000_000), lengths);
    }

    private double latencySeconds() throws IOException, InterruptedException {
        return CLIENT.send(request("/metrics").build(), BodyHandlers.ofString())
                .body()
                .lines()
                .filter(line -> line.startsWith("stave_server_requests_seconds_sum{command=\"changes\""))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }

    @Test
    void longPollReturnsEmptyOnTimeoutAndIsNotSlow() throws Exception {
        String cursor = changes("").getString("cursor");
        double before = latencySeconds();
        long began = System.nanoTime();
        JsonObject response = changes("wait=1&after=" + cursor);
        double elapsed = (System.nanoTime() - began) / 1e9;
        assertTrue(latencySeconds() - before < elapsed - 0.9, "the wait counts as latency");
        assertEquals(List.of(), keys(response));
        put("a", "1");
        assertEquals(List.of("a"), keys(changes("wait=1m&after=" + response.getString("cursor"))));
    }

    @Test
    void changeFeedCursorStaysValidAfterARestart() throws Exception {
        String cursor = changes("").getString("cursor");
        for (int i = 0; i < 5; i++) {
            put("key" + i, "1");
        }
        delete("key0");
        server.close();
        start();
        List<String> keys = new ArrayList<>();
        boolean more = true;
        while (more) {
            JsonObject page = changes("limit=2&after=" + cursor);
            keys.addAll(keys(page));
            cursor = page.getString("cursor");
            more = page.getBoolean("more");
        }
        keys.remove("key0"); // an earlier change may be included
        assertEquals(List.of("key1", "key2", "key3", "key4", "-key0"), keys);
    }

    @Test
    void changeFeedCursorFromAnotherStoreIsRejected(@TempDir Path other) throws Exception {
        String cursor = changes("").getString("cursor");
        server.close();
        server = TestServer.in(other).start();
        HttpResponse<String> response = poll("after=" + cursor).join();
        assertEquals(410, response.statusCode(), response.body());
        assertEquals(410, poll("values=true&after=" + cursor).join().statusCode());
        assertEquals(400, poll("after=nonsense").join().statusCode());
        assertEquals(400, poll("values=true&after=nonsense").join().statusCode());
        assertEquals(400, poll("wait=soon").join().statusCode());
    }

    @Test
    void serverRestoredFromAnOldCopyRejectsANewerCursor(@TempDir Path older) throws Exception {
        put("base", "1");
        String shared = changes("").getString("cursor");
        server.close();
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.skip(1).toList()) {
                Files.copy(file, older.resolve(directory.relativize(file)));
            }
        }
        start();
        put("undone", "1");
        String undone = changes("after=" + shared).getString("cursor");
        server.close();
        server = TestServer.in(older).durability(Durability.SYNC).start();
        put("x", "1");
        put("y", "1");
        assertEquals(410, poll("after=" + undone).join().statusCode());
        assertEquals(List.of("x", "y"), keys(changes("after=" + shared)));
        String released = shared.substring(0, shared.indexOf('.'));
        assertEquals(List.of("x", "y"), keys(changes("after=" + released)));
    }

    @Test
    void eventStreamResumesAfterTheLastEventId() throws Exception {
        HttpRequest events =
                request("/api/v1/changes").header("Accept", "text/event-stream").build();
        String last;
        try (Stream<String> lines = CLIENT.send(events, BodyHandlers.ofLines()).body()) {
            Iterator<String> next = lines.iterator();
            String first = next.next();
            assertTrue(first.startsWith("id: "), first);
            assertEquals(List.of(), keys(data(next.next())));
            assertEquals("", next.next());
            put("a", "1");
            last = next.next().substring("id: ".length());
            assertEquals(List.of("a"), keys(data(next.next())));
        }
        put("b", "1");
        HttpRequest again = request("/api/v1/changes")
                .header("Accept", "text/event-stream")
                .header("Last-Event-ID", last)
                .build();
        try (Stream<String> lines = CLIENT.send(again, BodyHandlers.ofLines()).body()) {
            Iterator<String> next = lines.iterator();
            String unused = next.next();
            assertEquals(List.of("b"), keys(data(next.next())));
        }
    }

    private static JsonObject data(String line) {
        assertTrue(line.startsWith("data: "), line);
        return new JsonObject(line.substring("data: ".length()));
    }

    /** Load balancers and pools open connections before they need them. */
    @Test
    void shutdownDoesNotWaitForIdleConnections() throws Exception {
        try (Socket silent = new Socket(InetAddress.getLoopbackAddress(), server.httpPort())) {
            String unused = changes("").getString("cursor");
            long began = System.nanoTime();
            server.close();
            assertTrue(System.nanoTime() - began < 7_000_000_000L);
            assertEquals(-1, silent.getInputStream().read());
        }
        start();
    }

    @Test
    void shutdownEndsALongPoll() {
        String cursor = changes("").getString("cursor");
        CompletableFuture<HttpResponse<String>> waiting = poll("wait=1m&after=" + cursor);
        // Once the next response arrives, the server has accepted the connection.
        String unused = changes("").getString("cursor");
        long began = System.nanoTime();
        server.close();
        assertTrue(System.nanoTime() - began < 7_000_000_000L);
        assertTrue(waiting.handle((response, failure) -> true).join());
        start();
    }
}
