package io.stave.server.lifecycle;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.DiskRoom;
import io.stave.Durability;
import io.stave.StoreHealth;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that safety-related settings take effect in a running server. */
class ServerSettingsTest {

    private static final HttpClient HTTP = HttpClient.newHttpClient();
    private static final Pattern FSYNC_COUNT = Pattern.compile("(?m)^stave_force_seconds_count\\S* (\\S+)$");

    @TempDir
    private Path directory;

    /** Returns the first byte of the response to a request that both protocols respond to, or -1. */
    private static int firstResponseByte(int port) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.setSoTimeout(60_000);
            socket.getOutputStream().write("PING\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            return socket.getInputStream().read();
        } catch (SocketException e) {
            return -1; // closed before the whole request was sent
        }
    }

    @Test
    void ipAllowListAppliesToTheHttpAndRedisPorts() throws IOException {
        try (Server server = TestServer.in(directory).allow("10.0.0.0/8").start()) {
            assertEquals(-1, firstResponseByte(server.httpPort()));
            assertEquals(-1, firstResponseByte(server.redisPort()));
        }
    }

    /** Killing the process would lose nothing either, so only observing the fsync proves durability. */
    @Test
    void syncDurabilityFsyncsWritesAndTheBackupSocketIsOwnerOnly() throws Exception {
        try (Server server =
                TestServer.in(directory).durability(Durability.SYNC).start()) {
            URI address = URI.create("http://127.0.0.1:" + server.httpPort());
            HttpRequest put = HttpRequest.newBuilder(address.resolve("/kv/a"))
                    .PUT(BodyPublishers.ofString("1"))
                    .build();
            assertEquals(200, HTTP.send(put, BodyHandlers.discarding()).statusCode());
            HttpRequest metrics =
                    HttpRequest.newBuilder(address.resolve("/metrics")).build();
            Matcher fsyncs = FSYNC_COUNT.matcher(
                    HTTP.send(metrics, BodyHandlers.ofString()).body());
            assertTrue(fsyncs.find());
            assertTrue(Double.parseDouble(fsyncs.group(1)) > 0);
            assertEquals(
                    "rw-------",
                    PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve("backup.socket"))));
        }
    }

    /** The cluster's data would replace the server's. */
    @Test
    void serverWithDataCannotJoinACluster() throws IOException {
        Files.createDirectory(directory.resolve("store"));
        TestServer server = TestServer.in(directory).durability(Durability.SYNC).join("nowhere");
        StartException error = assertThrows(StartException.class, server::start);
        assertTrue(error.getMessage().contains("empty --data"), error.getMessage());
    }

    /** Otherwise an upgrade would hang, and block the package operations that could free space. */
    @Test
    void lowDiskSpaceDoesNotPreventStartup() {
        for (DiskRoom.Level level : DiskRoom.Level.values()) {
            assertTrue(Server.hasStarted(
                    new StoreHealth(true, true, true, true, new DiskRoom(level, 1, 1), List.of("the disk is low"))));
        }
        assertFalse(Server.hasStarted(new StoreHealth(true, true, false, true, null, List.of("no majority"))));
    }
}
