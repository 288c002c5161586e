package io.stave.server.admission;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a plaintext port detects HTTP/1.1 or HTTP/2 from the client's first bytes. */
@Tag("long")
class Http2DetectorTest {

    /** The client connection preface, followed by an empty SETTINGS frame. */
    private static final String PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";

    /** The offset of the type in the 9-byte frame header. */
    private static final int TYPE = 3;

    private static final int SETTINGS = 4;

    private static final String REFUSED = "HTTP/1.1 503";

    private static final String PROBE = "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n";

    @TempDir
    private Path directory;

    private Server server;

    @BeforeEach
    void start() {
        server = TestServer.in(directory).start();
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private Socket connect() throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.httpPort());
        socket.setSoTimeout(60_000);
        socket.setTcpNoDelay(true);
        return socket;
    }

    /** Sends the first bytes separately, and the rest once the server has most likely read them. */
    private static InputStream send(Socket socket, String text, int first) throws Exception {
        byte[] bytes = text.getBytes(ISO_8859_1);
        socket.getOutputStream().write(bytes, 0, first);
        Thread.sleep(20);
        socket.getOutputStream().write(bytes, first, bytes.length - first);
        return socket.getInputStream();
    }

    /** Requests a missing key until another connection has been idle long enough to be evicted. */
    private String retryUntilServed() throws Exception {
        String response = REFUSED;
        while (response.equals(REFUSED)) {
            try (Socket next = connect()) {
                response = new String(
                        send(next, PROBE.replace("/livez", "/kv/none"), 3).readNBytes(12), ISO_8859_1);
            }
        }
        return response;
    }

    @Test
    void protocolIsDetectedEvenIfTheFirstBytesArriveSplit() throws Exception {
        for (int first = 1; first < 30; first += 3) {
            try (Socket socket = connect()) {
                assertEquals(SETTINGS, send(socket, PREFACE, first).readNBytes(9)[TYPE]);
            }
            try (Socket socket = connect()) {
                String put = "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nConnection: close\r\n\r\nx";
                String response = new String(send(socket, put, first).readAllBytes(), ISO_8859_1);
                assertTrue(response.startsWith("HTTP/1.1 200 OK"), response);
            }
        }
    }

    @Test
    void h2cUpgradeRequestIsServedAsHttp1() throws Exception {
        try (Socket socket = connect()) {
            String get = "GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade, HTTP2-Settings\r\n"
                    + "Upgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA\r\n\r\n";
            String response = new String(send(socket, get, 3).readNBytes(15), ISO_8859_1);
            assertEquals("HTTP/1.1 200 OK", response);
        }
    }

    @Test
    void connectionsThatSendNothingCountTowardsTheConnectionLimit() throws Exception {
        server.close();
        server = TestServer.in(directory).maxConnections(2).start();
        try (Socket silent = connect();
                Socket second = connect()) {
            assertEquals(SETTINGS, send(second, PREFACE, 24).readNBytes(9)[TYPE]);
            try (Socket third = connect()) {
                String get = PROBE.replace("/livez", "/kv/none");
                assertEquals(REFUSED, new String(send(third, get, 3).readNBytes(12), ISO_8859_1));
            }
            silent.getOutputStream().write('G');
        }
    }

    @Test
    void idleConnectionIsEvictedAtTheConnectionLimit() throws Exception {
        server.close();
        server = TestServer.in(directory).maxConnections(2).start();
        try (Socket silent = connect();
                Socket used = connect()) {
            assertEquals("HTTP/1.1 200", new String(send(used, PROBE, 3).readNBytes(12), ISO_8859_1));
            assertEquals("HTTP/1.1 404", retryUntilServed());
            assertEquals(-1, silent.getInputStream().read());
        }
    }

    @Test
    void clientThatDoesNotReadIsEvictedAtTheConnectionLimit() throws Exception {
        String host = " HTTP/1.1\r\nHost: localhost\r\n";
        int length = 1 << 20;
        try (Socket writer = connect()) {
            String put = "PUT /kv/big" + host + "Content-Length: " + length + "\r\n\r\n" + "x".repeat(length);
            assertEquals("HTTP/1.1 200", new String(send(writer, put, 3).readNBytes(12), ISO_8859_1));
        }
        server.close();
        server = TestServer.in(directory).maxConnections(2).start();
        String get = ("GET /kv/big" + host + "\r\n").repeat(20);
        List<Socket> greedy = new ArrayList<>();
        try {
            while (greedy.size() < 4) { // more than the connection limit
                Socket next = connect();
                if (new String(send(next, get, 3).readNBytes(12), ISO_8859_1).equals(REFUSED)) {
                    next.close(); // no connection has been idle long enough
                } else {
                    greedy.add(next);
                }
            }
            assertEquals("HTTP/1.1 404", retryUntilServed());
        } finally {
            for (Socket socket : greedy) {
                socket.close();
            }
        }
    }
}
