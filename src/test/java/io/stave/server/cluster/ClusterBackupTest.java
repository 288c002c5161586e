package io.stave.server.cluster;

import static io.stave.server.cluster.TestNodes.until;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.backup.BackupVerifier;
import io.stave.server.backup.ProgressCallback;
import io.stave.server.backup.Repository;
import io.stave.server.backup.StoredShard;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests backups of a sharded cluster of three in-process nodes. */
@Timeout(600)
class ClusterBackupTest {

    private static final String SERVER = "0123abcd";
    private static final ProgressCallback QUIET = (done, total) -> {};
    private static final int COUNTERS = 6;
    private static final int KEYS = 500;
    private static final long ALL = KEYS + COUNTERS + 1;

    @TempDir
    private Path directory;

    private final List<ClusterService> nodes = new ArrayList<>();

    @BeforeEach
    void start() throws Exception {
        String invitation = ClusterBootstrap.create(directory.resolve("node0"), address());
        nodes.add(open("node0"));
        for (int node = 1; node < 3; node++) {
            ClusterBootstrap.join(directory.resolve("node" + node), invitation, address());
            nodes.add(open("node" + node));
        }
        until(() -> nodes.stream().allMatch(node -> node.health().ready()));
    }

    private static String address() throws IOException {
        return "127.0.0.1:" + NetworkTest.freePort();
    }

    private ClusterService open(String name) throws IOException {
        return ClusterService.open(directory.resolve(name), Map.of());
    }

    @AfterEach
    void close() {
        nodes.forEach(ClusterService::close);
    }

    private static NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.DEFAULT, name.getBytes(US_ASCII));
    }

    private static Result run(KeyValueService service, Command command) {
        return service.execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result();
    }

    private void divide(int count) {
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            TestNodes.insist(() -> client.split(count));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        until(() -> isDivided(nodes.get(0), count));
    }

    private static String name(ClusterService node) {
        return node.member().self().getEndpoint().toString();
    }

    private static long count(KeyValueService service) {
        return service.count(Namespace.DEFAULT, Consistency.QUORUM).join();
    }

    private static List<Long> sums(KeyValueService service) {
        List<Long> sums = new ArrayList<>();
        for (int i = 0; i < COUNTERS; i++) {
            Value sum = service.get(key("counter" + i), Consistency.QUORUM).join();
            sums.add(Long.parseLong(new String(sum.bytes(), US_ASCII)));
        }
        return sums;
    }

    private static byte[] read(KeyValueService service, String name) {
        Value found = service.get(key(name), Consistency.QUORUM).join();
        byte[] all = new byte[(int) found.length()];
        try (Download download = service.open(found)) {
            for (int at = 0; at < all.length; at += Value.CHUNK_LENGTH) {
                int length = Math.min(Value.CHUNK_LENGTH, all.length - at);
                System.arraycopy(download.read(at, length).join(), 0, all, at, length);
            }
        }
        return all;
    }

    private static boolean isDivided(ClusterService node, int count) {
        List<Part> parts = node.shards().map().shards();
        return parts.size() == count && parts.stream().allMatch(part -> part.parent() == 0 && part.into() == 0);
    }

    private io.stave.server.backup.BackupCreator.Result back(int node, ProgressCallback progress) {
        try (Repository repository = Repository.open(directory.resolve("target").toString(), true)) {
            return nodes.get(node).backUp(repository, SERVER, Duration.ZERO, progress);
        }
    }

    /** Restores a backup as a standalone server: first with an interruption, then to completion. */
    private StandaloneService serve(String id) throws IOException {
        Path data = directory.resolve("restored-" + id);
        try (Repository repository = Repository.open(directory.resolve("target").toString(), false)) {
            assertEquals(Map.of(), BackupVerifier.run(repository, List.of(id), QUIET));
            assertThrows(
                    CancellationException.class,
                    () -> BackupRestorer.run(repository, repository.read(id), data, (done, total) -> {
                        if (done > total / 2) {
                            throw new CancellationException();
                        }
                    }));
            assertTrue(BackupRestorer.isIncomplete(data));
            BackupRestorer.run(repository, repository.read(id), data, QUIET);
        }
        return StandaloneService.open(data.resolve("store"), Durability.OS, Map.of());
    }

    private static void upload(KeyValueService service, NamespacedKey key, byte[] value) {
        try (Upload upload = service.upload(key, Consistency.QUORUM)) {
            for (int from = 0; from < value.length; from += Value.CHUNK_LENGTH) {
                upload.add(Arrays.copyOfRange(value, from, Math.min(value.length, from + Value.CHUNK_LENGTH)))
                        .join();
            }
            assertTrue(upload.commit(null, Value.NEVER, Condition.NONE).join().done());
        }
    }

    /** Increments counters on all nodes until stopped, and returns the final values. */
    private List<CompletableFuture<Long>> count(AtomicBoolean over) {
        List<CompletableFuture<Long>> clients = new ArrayList<>();
        for (int i = 0; i < COUNTERS; i++) {
            NamespacedKey counter = key("counter" + i);
            KeyValueService node = nodes.get(i % nodes.size());
            clients.add(CompletableFuture.supplyAsync(() -> {
                long sum = 0;
                while (!over.get()) {
                    sum = TestNodes.once(node, new Add(counter, 1));
                }
                return sum;
            }));
        }
        return clients;
    }

    @Test
    @Tag("long")
    void backupIsCompleteAndRestoresAsServerOrCluster() throws Exception {
        byte[] value = new byte[2 * Value.CHUNK_LENGTH + 5];
        new Random(1).nextBytes(value);
        upload(nodes.get(0), key("long"), value);
        long expiry = nodes.get(0).now() + Duration.ofHours(1).toMillis();
        List<Command> puts = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            puts.add(new Put(key("key" + i), new byte[100], "a/b", expiry + i, Condition.NONE, false));
        }
        assertTrue(nodes.get(0)
                .execute(new ServiceTransaction(puts, List.of(), false, null), Consistency.QUORUM)
                .join()
                .applied());
        divide(1);
        AtomicBoolean over = new AtomicBoolean();
        List<CompletableFuture<Long>> clients = count(over);
        until(() -> count(nodes.get(0)) == ALL);
        List<List<Long>> acknowledged = new ArrayList<>();
        List<String> backups = new ArrayList<>();
        CompletableFuture<Void> dividing = CompletableFuture.runAsync(() -> divide(2));
        do {
            acknowledged.add(sums(nodes.get(0)));
            backups.add(back(1, QUIET).id());
        } while (!dividing.isDone());
        dividing.join();
        over.set(true);
        List<Long> last = clients.stream().map(CompletableFuture::join).toList();
        for (int backup = 0; backup < backups.size(); backup++) {
            try (StandaloneService server = serve(backups.get(backup))) {
                assertEquals(ALL, count(server));
                List<Long> sums = sums(server);
                for (int i = 0; i < COUNTERS; i++) {
                    assertTrue(sums.get(i) >= acknowledged.get(backup).get(i), "an acknowledged write is lost");
                    assertTrue(sums.get(i) <= last.get(i), "a write is made up");
                }
            }
        }
        String whole = whileANodeStops();
        try (StandaloneService server = serve(whole)) {
            assertEquals(last, sums(server));
            Value found = server.get(key("key7"), Consistency.QUORUM).join();
            assertEquals(expiry + 7, found.expiry(), 30_000.0, "the time of the log stops while a write waits");
            assertEquals("a/b", found.contentType());
            assertArrayEquals(value, read(server, "long"));
        }
        Path data = directory.resolve("restored-" + whole);
        ClusterBootstrap.create(data, address());
        try (ClusterService again = ClusterService.open(data, Map.of())) {
            until(() -> again.health().ready());
            NamespacedKey counter = key("counter1");
            assertEquals(
                    nodes.get(0).get(counter, Consistency.QUORUM).join().version(),
                    again.get(counter, Consistency.QUORUM).join().version());
            assertEquals(last.get(1) + 1, run(again, new Add(counter, 1)).number());
            assertTrue(again.get(counter, Consistency.QUORUM).join().version() > 1L << 40);
            assertArrayEquals(value, read(again, "long"));
        }
    }

    /** Runs a backup while one of the participating nodes stops, and returns its name. */
    private String whileANodeStops() throws IOException {
        var unused = back(1, QUIET); // The last one may predate the split.
        io.stave.server.backup.BackupCreator.Result before = back(1, QUIET);
        assertTrue(before.bytes() < before.backup().bytes() / 2, "only what is new is stored");
        String first = name(nodes.get(0)); // It may have stored everything, if its peers had no replica at first.
        String stopped = before.backup().shards().stream()
                .map(StoredShard::node)
                .min(Comparator.comparing(first::equals))
                .orElseThrow();
        ClusterService stopping = nodes.stream()
                .filter(node -> name(node).equals(stopped))
                .findFirst()
                .orElseThrow();
        int asking = stopping == nodes.get(0) ? 1 : 0;
        io.stave.server.backup.BackupCreator.Result result = back(asking, (done, total) -> {
            if (nodes.remove(stopping)) {
                stopping.close();
            }
        });
        assertFalse(nodes.contains(stopping));
        assertTrue(result.backup().shards().stream()
                .noneMatch(shard -> shard.node().equals(stopped)));
        return result.id();
    }
}
