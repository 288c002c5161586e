package io.stave.server.admission;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.Main;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that at the connection limit, probes are still served and other clients get an error. */
@Tag("long")
class ConnectionLimitTest {

    private static final String UPLOAD = "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9999\r\n\r\nx";

    private final List<Socket> held = new ArrayList<>();

    @TempDir
    private Path directory;

    @AfterEach
    void release() throws IOException {
        for (Socket socket : held) {
            socket.close();
        }
    }

    private Socket connect(int port) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout(60_000);
        held.add(socket);
        return socket;
    }

    private String send(int port, String request) throws IOException {
        try (Socket socket = connect(port)) {
            socket.getOutputStream().write(request.getBytes(ISO_8859_1));
            return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
        }
    }

    /** Tries three times: a probe slot is lost if the request takes a few milliseconds, as it may under load. */
    private String get(int port, String path) {
        return get(port, path, "*/*");
    }

    private String get(int port, String path, String accept) {
        String response = "";
        for (int i = 0; i < 3 && !response.startsWith("HTTP"); i++) {
            try {
                response = send(port, "GET " + path + " HTTP/1.1\r\nHost: localhost\r\nAccept: " + accept + "\r\n\r\n");
            } catch (IOException e) {
                response = e.toString();
            }
        }
        return response;
    }

    /** Opens uploading and idle connections. Every other idle one has sent half a request. */
    private void hold(int port, int uploads, int idle) throws IOException {
        for (int i = 0; i < uploads; i++) {
            connect(port).getOutputStream().write(UPLOAD.getBytes(ISO_8859_1));
        }
        for (int i = 0; i < idle; i++) {
            connect(port).getOutputStream().write(UPLOAD.getBytes(ISO_8859_1), 0, i % 2 * 9);
        }
    }

    private void assertOnlyProbesAreServed(int port) {
        for (String path : List.of("/livez", "/readyz")) {
            String response = get(port, path);
            assertTrue(response.startsWith("HTTP/1.1 200"), response);
        }
        String error = get(port, "/kv/a");
        assertTrue(error.startsWith("HTTP/1.1 503"), error);
        assertTrue(error.contains("--max-connections"), error);
        String events = get(port, "/api/v1/changes", "text/event-stream");
        assertTrue(events.startsWith("HTTP/1.1 200") && events.contains("\nretry: 1000\n"), events);
    }

    @Test
    void healthProbesAreServedAtTheConnectionLimit() throws IOException {
        try (Server server = TestServer.in(directory).maxConnections(2).start()) {
            hold(server.httpPort(), 2, 100);
            assertOnlyProbesAreServed(server.httpPort());
            release();
        }
    }

    @Test
    void redisClientOverTheConnectionLimitGetsTheMaxClientsError() throws IOException {
        try (Server server = TestServer.in(directory).maxConnections(2).start()) {
            hold(server.redisPort(), 0, 2);
            for (int i = 0; i < 20; i++) {
                assertEquals("-ERR max number of clients reached\r\n", send(server.redisPort(), ""));
            }
            release();
        }
    }

    @Test
    void writesAndHealthProbesSucceedUnderALowFileDescriptorLimit() throws Exception {
        Process server = new ProcessBuilder(
                        "sh",
                        "-c",
                        "ulimit -n 320; exec \"$@\"",
                        "sh",
                        ProcessHandle.current().info().command().orElse("java"),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        "serve",
                        "--data=" + directory,
                        "--http-port=0",
                        "--redis-port=0")
                .redirectErrorStream(true)
                .start();
        try (BufferedReader lines = server.inputReader()) {
            StringBuilder log = new StringBuilder();
            int http = 0;
            int redis = 0;
            for (String line = lines.readLine(); redis == 0; line = lines.readLine()) {
                assertTrue(line != null, log.toString());
                log.append(line).append('\n');
                http = line.matches(" *curl http.*") ? Integer.parseInt(line.replaceAll(".*:(\\d+)/.*", "$1")) : http;
                redis = line.contains("redis-cli") ? Integer.parseInt(line.replaceAll(".*-p (\\d+).*", "$1")) : 0;
            }
            assertTrue(
                    log.toString().matches("(?s).*--max-connections.*may open 320 files.*ulimit -n.*"), log::toString);
            Socket client = connect(redis);
            for (int i = 0; i < 200; i++) {
                connect(redis);
            }
            hold(http, 200, 0);
            assertOnlyProbesAreServed(http);
            client.getOutputStream().write("SET a b\r\n".getBytes(ISO_8859_1));
            assertEquals("+OK\r\n", new String(client.getInputStream().readNBytes(5), ISO_8859_1));
        } finally {
            server.destroyForcibly().waitFor();
        }
    }
}
