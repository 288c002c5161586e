package io.stave.server.migrate;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import io.stave.Durability;
import io.stave.cli.common.CommandException;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FollowerTest {

    @Test
    void errorOfANamespaceOutlastsASuccessfulDiscovery(@TempDir Path directory) throws Exception {
        CountDownLatch discoveries = new CountDownLatch(2);
        CountDownLatch listings = new CountDownLatch(2);
        HttpServer source = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        source.createContext("/api/v1/namespaces", exchange -> {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write("{\"namespaces\":[\"default\"]}".getBytes(UTF_8));
            exchange.close();
            discoveries.countDown();
        });
        source.createContext("/api/v1/keys", exchange -> {
            listings.countDown();
            if (listings.getCount() > 0) { // The retry gets no response.
                exchange.sendResponseHeaders(503, -1);
                exchange.close();
            }
        });
        source.start();
        String address = "http://127.0.0.1:" + source.getAddress().getPort();
        try (Follower follower = Follower.start(address, null, null, directory.resolve("store"), false)) {
            listings.await();
            discoveries.await();
            assertNotNull(follower.status().lastError());
        } finally {
            source.stop(0);
        }
    }

    private static List<SourceServer.Entry> page(int keys, int length) {
        byte[] value = new byte[length];
        return IntStream.rangeClosed(1, keys)
                .mapToObj(i -> {
                    boolean fits = i * length <= Value.CHUNK_LENGTH;
                    return new SourceServer.Entry(
                            new byte[1],
                            i,
                            i,
                            false,
                            Value.Type.STRING,
                            fits ? value : null,
                            fits ? -1 : length,
                            null,
                            Value.NEVER);
                })
                .toList();
    }

    @Test
    void pageShrinksUntilItArrivesInTimeAndGrowsBack() {
        PageSize size = new PageSize(10_000);
        size.failed();
        assertEquals(125, size.keys());
        assertFalse(size.received(page(125, 10), 20_000));
        assertEquals(62, size.keys());
        for (int i = 0; i < 8; i++) {
            assertFalse(size.received(page(size.keys(), 10), 1));
        }
        assertEquals(10_000, size.keys());
    }

    @Test
    void pageWithManyOmittedValuesIsRequestedAgainInASizeThatFits() {
        PageSize size = new PageSize(10_000);
        assertTrue(size.received(page(1_000, 4_096), 1));
        assertFalse(size.received(page(size.keys(), 4_096), 1));
        assertEquals(230, size.keys());
    }

    @Test
    void copyThatHasLostItsMarkerIsStillACopy(@TempDir Path directory) throws Exception {
        Path store = directory.resolve("store");
        HttpServer source = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        source.start();
        try {
            String address = "http://127.0.0.1:" + source.getAddress().getPort();
            put(store, NamespacedKey.of(Namespace.DEFAULT, new byte[1]));
            assertThrows(CommandException.class, () -> Follower.start(address, null, null, store, true));
            put(store, NamespacedKey.clusterRecord("copied/default"));
            Follower.start(address, null, null, store, true).close();
        } finally {
            source.stop(0);
        }
    }

    private static void put(Path store, NamespacedKey key) {
        try (StandaloneService service = StandaloneService.open(store, Durability.OS, Map.of())) {
            service.execute(ServiceTransaction.of(new Command.Put(key, "0 cursor".getBytes(UTF_8))), Consistency.QUORUM)
                    .join();
        }
    }
}
