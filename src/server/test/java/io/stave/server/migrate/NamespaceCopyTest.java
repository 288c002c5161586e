package io.stave.server.migrate;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.common.CommandException;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.migrate.NamespaceCopy.Tuning;
import io.stave.server.replica.feed.FeedPosition;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Tests copying a namespace, one request at a time. */
@Tag("long")
class NamespaceCopyTest {

    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    @TempDir
    private Path directory;

    private Server server;
    private StandaloneService store;

    @BeforeEach
    void start() {
        server = TestServer.in(directory.resolve("source")).start();
        open();
    }

    private void open() {
        store = StandaloneService.open(directory.resolve("copy/store"), Durability.OS, Map.of());
    }

    @AfterEach
    void stop() {
        store.close();
        server.close();
    }

    private static HttpResponse<byte[]> send(Server to, String method, String path, byte[] body, String... headers)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + to.httpPort() + path))
                .method(method, BodyPublishers.ofByteArray(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        return CLIENT.send(request.build(), BodyHandlers.ofByteArray());
    }

    private static void put(Server to, String key, byte[] value, String... headers)
            throws IOException, InterruptedException {
        assertEquals(200, send(to, "PUT", "/kv/" + key, value, headers).statusCode());
    }

    private void put(String key, String value) throws IOException, InterruptedException {
        put(server, key, value.getBytes(UTF_8));
    }

    private static SourceServer at(int port) throws IOException {
        ServerUrl address = ServerUrl.of("http://127.0.0.1:" + port, "http", 0, "");
        return new SourceServer(new ServerClient(address, null, TrustedCertificates.with(null)));
    }

    private NamespaceCopy copy(int port, int limit) throws IOException {
        return copy(port, new Tuning(limit, 0));
    }

    private NamespaceCopy copy(int port, Tuning tuning) throws IOException {
        NamespaceCopy copy = new NamespaceCopy(at(port), new SourceCheck(at(port)), store, Namespace.DEFAULT, tuning);
        copy.resume();
        return copy;
    }

    private static void complete(NamespaceCopy copy) throws IOException {
        do {
            copy.step(0);
        } while (!copy.isComplete());
    }

    /** Follows until a key has a value. A write may be acknowledged before it reaches the feed. */
    private void until(NamespaceCopy copy, String key, String value) throws IOException {
        while (!value.equals(all().get(key))) {
            copy.step(1_000);
        }
    }

    private Map<String, String> all() {
        Map<String, String> found = new TreeMap<>();
        for (Item item : store.list(Namespace.DEFAULT, new byte[0], null, 1_000, true, Consistency.ONE)
                .join()
                .items()) {
            found.put(new String(item.key(), UTF_8), new String(item.value().bytes(), UTF_8));
        }
        return found;
    }

    private static byte[] random(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }

    private static List<Object> fetch(Server from, String key) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = send(from, "GET", "/kv/" + key, new byte[0], "Accept-Encoding", "gzip");
        return List.of(
                response.statusCode(),
                Arrays.hashCode(response.body()),
                response.headers().firstValue("Content-Type"),
                response.headers().firstValue("Content-Encoding"),
                response.headers().firstValue("Stave-Expires"));
    }

    @Test
    void copiedNamespaceServesTheSameDataAsTheSource() throws Exception {
        List<String> keys = List.of("text", "%00%ff", "short?ttl=1h", "long?ttl=2h", "m1", "m2", "m3", "hash", "odd");
        for (boolean follows : new boolean[] {false, true}) { // first from a listing, then from the change feed
            byte[] some = {(byte) (follows ? 1 : 0)};
            put(server, "text", some, "Content-Type", "text/css", "Content-Encoding", "gzip");
            put(server, "%00%ff", some);
            put(server, "short?ttl=1h", some);
            put(server, "long?ttl=2h", random(follows ? 2_500_000 : 3_000_000), "Content-Type", "image/png");
            for (String key : List.of("m1", "m2", "m3")) {
                put(server, key, random(follows ? 700_000 : 800_000)); // only one fits in a response
            }
            try (Jedis redis = new Jedis("127.0.0.1", server.redisPort(), 60_000)) {
                redis.hset("hash", "name", follows ? "lamp" : "table");
                redis.hset("odd".getBytes(UTF_8), new byte[] {-1}, some);
                redis.set("last", String.valueOf(follows));
            }
            NamespaceCopy copy = copy(server.httpPort(), 1_000);
            complete(copy);
            until(copy, "last", String.valueOf(follows));
            store.close();
            try (Server second = TestServer.in(directory.resolve("copy")).start()) {
                for (String key : keys) {
                    String path = key.split("\\?")[0];
                    assertEquals(fetch(server, path), fetch(second, path), path);
                }
            }
            open();
        }
    }

    @Test
    void namespaceCopyNeverExposesAPartialBatch() throws Exception {
        put("end", "");
        NamespaceCopy copy = copy(server.httpPort(), 2);
        complete(copy);
        for (int i = 0; i < 10; i++) {
            String batch = "[{'op':'put','key':'a','value':'%d'},{'op':'put','key':'b','value':'%d'},"
                    + "{'op':'put','key':'c','value':'%d'}]";
            byte[] body =
                    batch.replace('\'', '"').replace("%d", String.valueOf(i)).getBytes(UTF_8);
            assertEquals(200, send(server, "POST", "/api/v1/batch", body).statusCode());
        }
        put("end", "1");
        while (!"1".equals(all().get("end"))) {
            copy.step(1_000);
            Map<String, String> found = all();
            assertEquals(found.get("a"), found.get("b"));
            assertEquals(found.get("a"), found.get("c"));
        }
        assertEquals(Map.of("a", "9", "b", "9", "c", "9", "end", "1"), all());
    }

    /** A listing includes unsynced writes, so the change feed must not lag behind it. */
    @Test
    void namespaceCopyIncludesWritesThatAreNotYetFsynced() throws Exception {
        put("a", "1");
        NamespaceCopy copy = copy(server.httpPort(), 10);
        complete(copy);
        for (int i = 0; i < 5; i++) {
            put("a", "next" + i);
            copy.step(0);
            assertEquals(Map.of("a", "next" + i), all());
        }
    }

    @Test
    void namespaceCopyResumesAfterARestart() throws Exception {
        for (int i = 0; i < 5; i++) {
            put("key" + i, "1");
        }
        copy(server.httpPort(), 2).step(0);
        store.close();
        open();
        NamespaceCopy second = copy(server.httpPort(), 2);
        complete(second);
        assertEquals(3, second.copied()); // the listing resumed
        store.close();
        put("key1", "2");
        open();
        NamespaceCopy third = copy(server.httpPort(), 2);
        until(third, "key1", "2");
        assertEquals(1, third.copied());
        assertEquals(5, all().size());
    }

    private void assertRejected(NamespaceCopy copy, String cause) {
        Map<String, String> before = all();
        String message =
                assertThrows(CommandException.class, () -> complete(copy)).getMessage();
        assertTrue(message.contains(cause) && message.contains("--recopy"), message);
        assertEquals(before, all());
    }

    private NamespaceCopy recopy(int port) throws IOException {
        NamespaceCopy copy =
                new NamespaceCopy(at(port), new SourceCheck(at(port)), store, Namespace.DEFAULT, new Tuning(2, 0));
        copy.recopy();
        return copy;
    }

    @Test
    void switchingToAnotherSourceServerRequiresTheRecopyFlag() throws Exception {
        for (String key : List.of("a", "b", "d", "e", "g")) {
            put(key, "1");
        }
        try (Server other = TestServer.in(directory.resolve("other")).start()) {
            copy(server.httpPort(), 2).step(0);
            assertRejected(copy(other.httpPort(), 2), "not the server"); // in the middle of a listing
            complete(copy(server.httpPort(), 2));
            assertRejected(copy(other.httpPort(), 2), "not the server");
            for (String key : List.of("b", "c", "e", "f")) {
                put(other, key, new byte[] {'2'});
            }
            assertRejected(copy(other.httpPort(), 2), "not the server");
            complete(recopy(other.httpPort()));
            complete(copy(other.httpPort(), 2));
            assertEquals(Map.of("b", "2", "c", "2", "e", "2", "f", "2"), all());
        }
    }

    @Test
    void newNamespaceIsNotCopiedFromADifferentSourceServer() throws Exception {
        try (Server other = TestServer.in(directory.resolve("other")).start()) {
            put(other, "a", new byte[] {'2'});
            SourceServer source = at(other.httpPort());
            SourceCheck check = new SourceCheck(source);
            check.remember(at(server.httpPort()).currentCursor(Namespace.of("second")));
            assertRejected(
                    new NamespaceCopy(source, check, store, Namespace.DEFAULT, NamespaceCopy.DEFAULT_TUNING),
                    "not the server");
        }
    }

    @Test
    void sourceRestoredFromAnOldCopyIsRejectedEvenAfterNewWrites() throws Exception {
        put("base", "1");
        server.close();
        Path source = directory.resolve("source");
        try (Stream<Path> files = Files.walk(source)) {
            for (Path file : files.toList()) {
                Files.copy(file, directory.resolve("older").resolve(source.relativize(file)));
            }
        }
        server = TestServer.in(source).start();
        put("undone", "1");
        complete(copy(server.httpPort(), 10));
        server.close();
        server = TestServer.in(directory.resolve("older")).start();
        for (int i = 0; i < 5; i++) {
            put("later", "1");
        }
        assertRejected(copy(server.httpPort(), 10), "has diverged");
        complete(recopy(server.httpPort()));
        assertEquals(Map.of("base", "1", "later", "1"), all());
    }

    private void storeCursor(String cursor) {
        Put record = new Put(NamespacedKey.clusterRecord("copied/default"), ("1 " + cursor).getBytes(UTF_8));
        var unused =
                store.execute(ServiceTransaction.of(record), Consistency.QUORUM).join();
    }

    @Test
    void oldFormatCursorResumesUnlessTheSourceHistoryChanged() throws Exception {
        put("a", "1");
        complete(copy(server.httpPort(), 10));
        FeedPosition reached = FeedPosition.parse(at(server.httpPort()).currentCursor(Namespace.DEFAULT));
        storeCursor(reached.encode());
        put("b", "1");
        NamespaceCopy resumed = copy(server.httpPort(), 10);
        complete(resumed);
        assertEquals(1, resumed.copied());

        assertEquals(200, send(server, "DELETE", "/kv/a", new byte[0]).statusCode());
        storeCursor(FeedPosition.of(reached.id(), Long.MAX_VALUE / 2).encode());
        assertRejected(copy(server.httpPort(), 10), "has diverged");
        storeCursor(FeedPosition.of(reached.id() + 1, 1).encode()); // the nodes abandoned by a recovery
        assertRejected(copy(server.httpPort(), 10), "not the server");
        storeCursor(FeedPosition.of(reached.id() - 1, 1).encode());
        complete(copy(server.httpPort(), 10));
        assertEquals(Map.of("b", "1"), all());
    }

    @Test
    void expiredChangeFeedCursorTriggersAFullRecopy() throws Exception {
        put("a", "1");
        complete(copy(server.httpPort(), 10));
        String current = at(server.httpPort()).currentCursor(Namespace.DEFAULT);
        server.close();
        try (Stave source =
                Stave.open(directory.resolve("source/store"), Options.defaults().keepChanges(Duration.ZERO))) {
            source.delete(NamespacedKey.of(Namespace.DEFAULT, new byte[] {'a'}).stored());
            source.merge();
        }
        server = TestServer.in(directory.resolve("source")).start();
        put("b", "1");
        assertFalse(at(server.httpPort()).accepts(Namespace.DEFAULT, current));
        complete(copy(server.httpPort(), 10));
        assertEquals(Map.of("b", "1"), all());
    }

    @Test
    void copyIsNotCompleteWhileTheSourceNodeReportsLag() throws Exception {
        Queue<CannedResponse> responses = new ConcurrentLinkedQueue<>(List.of(
                new CannedResponse(
                        "changes", "{'changes':[{'key':'a','version':5,'value':'MQ=='}],'cursor':'c1','lag_millis':9}"),
                new CannedResponse("after=c1", "{'changes':[],'cursor':'c2','lag_millis':0}")));
        storeCursor(cursors("c0"));
        try (ServerSocket script = script(responses, new ArrayList<>())) {
            NamespaceCopy copy = copy(script.getLocalPort(), 10);
            copy.step(0);
            assertEquals(Map.of("a", "1"), all());
            assertFalse(copy.isComplete());
            assertEquals(1, copy.complete());
            copy.step(0);
            assertTrue(copy.isComplete());
        }
    }

    /** Replaces c0, c1 and so on with cursors. */
    private static String cursors(String text) {
        return Pattern.compile("\\bc(\\d)\\b")
                .matcher(text)
                .replaceAll(found ->
                        FeedPosition.of(1, Long.parseLong(found.group(1))).encode());
    }

    /** A scripted response to a request whose path contains {@code path}. It may be truncated. */
    private record CannedResponse(String path, int status, byte[] body, int sent) {

        CannedResponse(String path, String json) {
            this(
                    cursors(path),
                    200,
                    cursors(json).replace('\'', '"').getBytes(UTF_8),
                    cursors(json).length());
        }
    }

    /** A fake server that sends one response per connection and then closes it. */
    private static ServerSocket script(Queue<CannedResponse> responses, List<String> ranges) throws IOException {
        ServerSocket script = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
        Thread thread = new Thread(() -> {
            while (!responses.isEmpty()) {
                try (Socket client = script.accept();
                        BufferedReader in = new BufferedReader(new InputStreamReader(client.getInputStream(), UTF_8))) {
                    CannedResponse canned = responses.remove();
                    int status = in.readLine().contains(canned.path) ? canned.status : 400;
                    for (String line = in.readLine(); !line.isEmpty(); line = in.readLine()) {
                        if (line.startsWith("Range: ")) {
                            ranges.add(line);
                        }
                    }
                    String head =
                            "HTTP/1.1 " + status + " so\r\nConnection: close\r\nContent-Length: " + canned.body.length;
                    client.getOutputStream().write((head + "\r\n\r\n").getBytes(UTF_8));
                    client.getOutputStream().write(canned.body, 0, canned.sent);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        });
        thread.setDaemon(true);
        thread.start();
        return script;
    }

    /** A cluster may return a value that is newer than the change, and that value may be part of a batch. */
    @Test
    void copyHoldsBackAValueUntilItsWholeBatchHasArrived() throws Exception {
        String b = "{'key':'b','version':5,'deleted':false,'value':'MQ==','encoding':'base64'}";
        Queue<CannedResponse> responses = new ConcurrentLinkedQueue<>(List.of(
                new CannedResponse(
                        "changes",
                        "{'changes':[{'key':'a','version':4,'value_version':6,'deleted':false,"
                                + "'value':'MQ==','encoding':'base64'}," + b + "],'cursor':'c1','more':false}"),
                new CannedResponse("after=c1", "{'changes':[],'cursor':'c2','more':false}"),
                new CannedResponse(
                        "after=c2",
                        "{'changes':[" + b.replace("'b','version':5", "'a','version':6")
                                + "],'cursor':'c3','more':false}"),
                new CannedResponse(
                        "after=c3",
                        "{'changes':[{'key':'a','version':7,'deleted':false,'expires':"
                                + "'2020-01-01T00:00:00Z'}],'cursor':'c4','more':false}")));
        complete(copy(server.httpPort(), 10));
        try (ServerSocket script = script(responses, new ArrayList<>())) {
            NamespaceCopy copy = copy(script.getLocalPort(), new Tuning(10, 60_000));
            for (int i = 0; i < 2; i++) {
                copy.step(0);
                assertEquals(Map.of(), all());
                assertFalse(copy.isComplete());
            }
            copy.step(0);
            assertEquals(Map.of("a", "1", "b", "1"), all());
            assertTrue(copy.isComplete());
            copy.step(0); // it has expired, which the feed does not report
            assertEquals(Map.of("b", "1"), all());
        }
    }

    @Test
    void largeValueDownloadResumesAfterALostConnection() throws Exception {
        byte[] value = random(2_500_000);
        byte[] rest = Arrays.copyOfRange(value, 1_500_000, value.length);
        Queue<CannedResponse> responses = new ConcurrentLinkedQueue<>(List.of(
                new CannedResponse("/keys", "{'keys':[{'key':'a','version':4,'length':2500000}],'changes':'c0'}"),
                new CannedResponse("/kv/", 206, value, 1_500_000),
                new CannedResponse("/kv/", 206, rest, rest.length)));
        List<String> ranges = new ArrayList<>();
        try (ServerSocket script = script(responses, ranges)) {
            copy(script.getLocalPort(), 10).step(0);
        }
        assertEquals(List.of("Range: bytes=0-", "Range: bytes=1500000-"), ranges);
        Value found = store.get(NamespacedKey.of(Namespace.DEFAULT, new byte[] {'a'}), Consistency.ONE)
                .join();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (var download = store.open(found)) {
            while (bytes.size() < found.length()) {
                bytes.writeBytes(download.read(bytes.size(), 1 << 20).join());
            }
        }
        assertArrayEquals(value, bytes.toByteArray());
    }

    @Test
    void progressIsSavedWhileTheCopyIsStillCatchingUp() throws Exception {
        put("a", "1");
        NamespaceCopy copy = copy(server.httpPort(), new Tuning(1, 0, 0));
        complete(copy);
        put("b", "2");
        put("c", "3");
        copy.step(0);
        assertEquals(Map.of("a", "1", "b", "2"), all());
        NamespaceCopy resumed = copy(server.httpPort(), 1);
        complete(resumed);
        assertEquals(1, resumed.copied());
    }
}
