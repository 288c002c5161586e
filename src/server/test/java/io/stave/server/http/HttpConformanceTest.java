package io.stave.server.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the requirements of RFC 9110 and 9112 that caches, proxies and load balancers rely on. The requests are
 * handwritten, because a normal client would not send most of them.
 */
class HttpConformanceTest {

    private static final Pattern DATE =
            Pattern.compile("date: [A-Z][a-z]{2}, \\d\\d [A-Z][a-z]{2} \\d{4} \\d\\d:\\d\\d:\\d\\d GMT\r\n");

    @TempDir
    private static Path directory;

    private static Server server;

    @BeforeAll
    static void start() {
        server = TestServer.in(directory)
                .bytes(Map.of(Namespace.of("small"), 100_000L))
                .start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static String sendRaw(String request) {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.httpPort())) {
            socket.setSoTimeout(60_000);
            socket.getOutputStream().write(request.getBytes(ISO_8859_1));
            return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
        } catch (IOException e) {
            throw new AssertionError(request, e);
        }
    }

    /** Sends a request on a new connection, with a body if the method takes one. */
    private static String send(String line, String body, String... headers) {
        String length = line.startsWith("PUT") || line.startsWith("POST") ? "Content-Length: " + body.length() : "a: b";
        return sendRaw(line + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + length + "\r\n"
                + String.join("\r\n", headers) + (headers.length == 0 ? "\r\n" : "\r\n\r\n") + body);
    }

    private static String get(String path, String... headers) {
        return send("GET " + path, "", headers);
    }

    private static void put(String path, String value, String... headers) {
        assertStatus(200, send("PUT " + path, value, headers));
    }

    private static void assertStatus(int status, String response) {
        assertTrue(response.startsWith("HTTP/1.1 " + status + " "), response);
    }

    private static String header(String name, String response) {
        Matcher found = Pattern.compile("(?i)\r\n" + name + ": ([^\r]*)\r\n").matcher(response);
        return found.find() ? found.group(1) : "";
    }

    @Test
    void contentEncodingOfAValueIsStoredAndReturned() {
        put("/kv/packed", "PACKED", "Content-Type: text/css", "Content-Encoding: gzip");
        for (String response : List.of(
                get("/kv/packed"),
                get("/kv/packed", "Range: bytes=0-2"),
                get("/api/v1/keys/packed", "Accept: application/octet-stream"),
                send("HEAD /kv/packed", ""))) {
            assertEquals("gzip", header("content-encoding", response), response);
            assertEquals("text/css", header("content-type", response), response);
        }
        assertTrue(get("/api/v1/keys/packed").contains("\"content_type\":\"text/css\",\"content_encoding\":\"gzip\""));
        put("/kv/packed", "x".repeat((1 << 20) + 1), "Content-Encoding: br", "Content-Encoding: gzip");
        assertEquals("br, gzip", header("content-encoding", get("/kv/packed")));
        assertEquals("application/octet-stream", header("content-type", get("/kv/packed")));

        String batch = "[{\"op\":\"put\",\"key\":\"packed\",\"value\":\"x\",\"content_encoding\":\"zstd\"}]";
        assertStatus(200, send("POST /api/v1/batch", batch));
        assertEquals("zstd", header("content-encoding", get("/kv/packed")));
        put("/kv/packed", "x", "Content-Encoding: identity");
        assertEquals("", header("content-encoding", get("/kv/packed")));
        assertStatus(400, send("PUT /kv/packed", "x", "Content-Encoding: g zip"));
    }

    @Test
    void jsonAndRawResponsesHaveDistinctEtagsAndAVaryHeader() {
        put("/kv/both", "x");
        String octets = "Accept: application/octet-stream";
        String json = header("etag", get("/api/v1/keys/both"));
        String bytes = header("etag", get("/api/v1/keys/both", octets));
        assertNotEquals(json, bytes);
        for (String accept : List.of(octets, "Accept: */*")) {
            assertTrue(header("vary", get("/api/v1/keys/both", accept)).contains("accept"));
            String known = get("/api/v1/keys/both", accept, "If-None-Match: *");
            assertStatus(304, known);
            assertTrue(header("vary", known).contains("accept"), known);
        }
        assertStatus(304, get("/api/v1/keys/both", octets, "If-None-Match: " + bytes));
        assertStatus(200, get("/api/v1/keys/both", octets, "If-None-Match: " + json));
        assertStatus(200, get("/api/v1/keys/both", "If-None-Match: " + bytes));
        assertEquals("stave-namespace", header("vary", get("/kv/both")));
        assertEquals("no-cache", header("cache-control", get("/kv/both")));
        // Both tags identify the version for a conditional write.
        assertStatus(200, get("/kv/both", "If-Match: " + bytes));
        put("/kv/both", "y", "If-Match: " + bytes);
        assertStatus(412, send("PUT /kv/both", "z", "If-Match: " + json));
    }

    @Test
    void headAndNotModifiedResponsesHaveNoBody() {
        put("/kv/known", "12345");
        String known = get("/kv/known", "If-None-Match: *");
        assertTrue(known.endsWith("\r\n\r\n"), known);
        assertEquals("", header("content-length", known));
        for (String path : List.of("/kv/known", "/kv/absent", "/api/v1/keys/known", "/api/v1/keys", "/livez")) {
            String head = send("HEAD " + path, "");
            String whole = get(path);
            assertTrue(head.endsWith("\r\n\r\n"), head);
            int length = whole.length() - whole.indexOf("\r\n\r\n") - 4;
            assertEquals(String.valueOf(length), header("content-length", head), path);
        }
    }

    @Test
    void loadBalancerOptionsProbeSucceeds() {
        String response = sendRaw("OPTIONS / HTTP/1.0\r\n\r\n");
        assertTrue(response.startsWith("HTTP/1.0 200 OK\r\n"), response);
        assertEquals("0", header("content-length", response));
        assertEquals("GET, HEAD", header("allow", response));
        assertStatus(200, send("OPTIONS *", ""));
        assertEquals("GET, HEAD, PUT, DELETE", header("allow", send("OPTIONS /kv/a", "")));
        assertEquals("POST", header("allow", send("OPTIONS /api/v1/batch", "")));
        assertStatus(404, send("OPTIONS /nothing", ""));
    }

    @Test
    void rangeHeaderIsIgnoredForAnEmptyValue() {
        put("/kv/empty", "");
        for (String range : List.of("bytes=0-", "bytes=0-99", "bytes=-1")) {
            assertStatus(200, get("/kv/empty", "Range: " + range));
        }
    }

    /** Otherwise a resumed download could join parts of two different compressed encodings. */
    @Test
    void ifRangeDoesNotMatchAWeakEtag() {
        put("/kv/part", "12345");
        String tag = header("etag", get("/kv/part"));
        assertStatus(206, get("/kv/part", "Range: bytes=1-", "If-Range: " + tag));
        assertStatus(200, get("/kv/part", "Range: bytes=1-", "If-Range: W/" + tag));
    }

    @Test
    void requestWithoutExactlyOneValidHostHeaderIsRejected() {
        String end = "Connection: close\r\n\r\n";
        for (String host : List.of("", "Host: localhost\r\nHost: localhost\r\n", "Host: a/b\r\n", "Host: a:b\r\n")) {
            assertStatus(400, sendRaw("GET /livez HTTP/1.1\r\n" + host + end));
        }
        assertTrue(sendRaw("GET /livez HTTP/1.0\r\n\r\n").startsWith("HTTP/1.0 200"));
        // The host in the request line takes precedence, so a web page on that host gets no access.
        assertStatus(421, sendRaw("GET http://example.com/kv/a HTTP/1.1\r\nHost: localhost\r\n" + end));
        assertStatus(404, sendRaw("GET http://localhost/kv/absent HTTP/1.1\r\nHost: example.com\r\n" + end));
    }

    @Test
    void everyResponseHasADateHeader() {
        put("/kv/dated", "x");
        for (String response : List.of(
                get("/kv/dated"),
                get("/kv/dated", "If-None-Match: *"),
                get("/kv/absent"),
                get("/"),
                sendRaw("no request\r\n\r\n"))) {
            assertTrue(DATE.matcher(response).find(), response);
        }
    }

    @Test
    void bodyOverQuotaIsRejectedWithoutSending100Continue() {
        String response = sendRaw("PUT /kv/a?namespace=small HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"
                + "Content-Length: 50000000\r\n\r\n");
        assertStatus(507, response);
        assertTrue(response.contains("QUOTA_EXCEEDED"), response);
    }

    @Test
    void repeatedConditionalHeadersAreTreatedAsOneList() {
        put("/kv/listed", "x");
        String tag = header("etag", get("/kv/listed"));
        assertStatus(304, get("/kv/listed", "If-None-Match: \"0\"", "If-None-Match: " + tag));
        assertStatus(400, send("PUT /kv/listed", "y", "If-Match: " + tag, "If-Match: \"0\""));
    }

    @Test
    void malformedTransferEncodingIsRejected() {
        String put = "PUT /kv/chunks HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: ";
        String whole = "5;a=b\r\nhello\r\n0\r\nX: y\r\n\r\n";
        assertStatus(200, sendRaw(put + "Chunked\r\n\r\n" + whole));
        assertStatus(501, sendRaw(put + "gzip, chunked\r\n\r\n" + whole));
        assertStatus(400, sendRaw(put + "gzip\r\n\r\n" + whole));
        assertStatus(400, sendRaw(put + "chunked\r\nContent-Length: 5\r\n\r\n" + whole));
        assertStatus(400, sendRaw(put + "chunked\r\n\r\nz\r\nhello\r\n0\r\n\r\n"));
        assertStatus(400, sendRaw(put + "chunked\r\n\r\n5\r\nhello and more\r\n0\r\n\r\n"));
        assertTrue(get("/kv/chunks").endsWith("\r\n\r\nhello"));
        String old = sendRaw("PUT /kv/old HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\nx");
        assertFalse(old.contains(" 100 "), old);
    }
}
