package io.stave.server.cluster;

import static io.stave.server.cluster.TestNodes.until;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoredShard;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.backup.Repositories;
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
@Tag("long")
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

    private void splitInto(int count) {
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            TestNodes.retryUntilAccepted(() -> client.split(count));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        until(() -> isSplit(nodes.get(0), count));
    }

    private static String name(ClusterService node) {
        return node.member().self().getEndpoint().toString();
    }

    private static long count(KeyValueService service) {
        return service.count(Namespace.DEFAULT, Consistency.QUORUM).join();
    }

    private static List<Long> counterValues(KeyValueService service) {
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

    private static boolean isSplit(ClusterService node, int count) {
        List<Part> parts = node.shards().map().shards();
        return parts.size() == count && parts.stream().allMatch(part -> part.parent() == 0 && part.into() == 0);
    }

    private NewBackup backUpFrom(int node, ProgressCallback progress) {
        try (Repository repository =
                Repositories.open(directory.resolve("target").toString(), true)) {
            return nodes.get(node).backUp(repository, SERVER, Duration.ZERO, progress);
        }
    }

    /** Restores a backup as a standalone server: first with an interruption, then to completion. */
    private StandaloneService restoreAsServer(String id) throws IOException {
        Path data = directory.resolve("restored-" + id);
        try (Repository repository =
                Repositories.open(directory.resolve("target").toString(), false)) {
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
    private List<CompletableFuture<Long>> count(AtomicBoolean stop) {
        List<CompletableFuture<Long>> clients = new ArrayList<>();
        for (int i = 0; i < COUNTERS; i++) {
            NamespacedKey counter = key("counter" + i);
            KeyValueService node = nodes.get(i % nodes.size());
            clients.add(CompletableFuture.supplyAsync(() -> {
                long sum = 0;
                while (!stop.get()) {
                    sum = TestNodes.runOnce(node, new Add(counter, 1));
                }
                return sum;
            }));
        }
        return clients;
    }

    @Test
    void onlineClusterBackupRestoresAsStandaloneServerOrCluster() throws Exception {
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
        splitInto(1);
        AtomicBoolean stop = new AtomicBoolean();
        List<CompletableFuture<Long>> clients = count(stop);
        until(() -> count(nodes.get(0)) == ALL);
        List<List<Long>> acknowledged = new ArrayList<>();
        List<String> backups = new ArrayList<>();
        CompletableFuture<Void> splitting = CompletableFuture.runAsync(() -> splitInto(2));
        do {
            acknowledged.add(counterValues(nodes.get(0)));
            backups.add(backUpFrom(1, QUIET).id());
        } while (!splitting.isDone());
        splitting.join();
        stop.set(true);
        List<Long> last = clients.stream().map(CompletableFuture::join).toList();
        for (int backup = 0; backup < backups.size(); backup++) {
            try (StandaloneService server = restoreAsServer(backups.get(backup))) {
                assertEquals(ALL, count(server));
                List<Long> sums = counterValues(server);
                for (int i = 0; i < COUNTERS; i++) {
                    assertTrue(sums.get(i) >= acknowledged.get(backup).get(i), "an acknowledged write is lost");
                    assertTrue(sums.get(i) <= last.get(i), "the backup contains a write that never happened");
                }
            }
        }
        String whole = backUpWhileANodeStops();
        try (StandaloneService server = restoreAsServer(whole)) {
            assertEquals(last, counterValues(server));
            Value found = server.get(key("key7"), Consistency.QUORUM).join();
            assertEquals(
                    expiry + 7,
                    found.expiry(),
                    30_000.0,
                    "expiry may shift because log time pauses for pending writes");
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
    private String backUpWhileANodeStops() throws IOException {
        var unused = backUpFrom(1, QUIET); // The last one may predate the split.
        NewBackup before = backUpFrom(1, QUIET);
        assertTrue(before.bytes() < before.backup().bytes() / 2, "the backup should be incremental");
        String first = name(nodes.get(0)); // It may have stored everything, if its peers had no replica at first.
        String stopped = before.backup().shards().stream()
                .map(StoredShard::node)
                .min(Comparator.comparing(first::equals))
                .orElseThrow();
        ClusterService stopping = nodes.stream()
                .filter(node -> name(node).equals(stopped))
                .findFirst()
                .orElseThrow();
        int coordinator = stopping == nodes.get(0) ? 1 : 0;
        NewBackup result = backUpFrom(coordinator, (done, total) -> {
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
