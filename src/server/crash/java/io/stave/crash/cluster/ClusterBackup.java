package io.stave.crash.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.BackupException;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.backup.repository.Repository;
import io.stave.crash.check.KeyHistory;
import io.stave.crash.check.KeyHistory.Kind;
import io.stave.crash.check.KeyHistory.Operation;
import io.stave.crash.cluster.TestCluster.NodeEvent;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import io.stave.server.Main;
import io.stave.server.backup.Repositories;
import io.stave.server.lifecycle.CheckpointSocket;
import io.stave.server.replica.Replica;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Checks a backup taken under write load: each key must have a value that it held during the backup, and transactions
 * must be atomic. Shards are copied at different times, so keys that are not written together are not compared.
 */
final class ClusterBackup {

    /** Backup and restore have no time guarantee, so one that takes longer is not checked. */
    private static final int TIMEOUT_SECONDS = 20;

    private static final Pattern DIRECTORY = Pattern.compile("\"directory\":\"([^\"]*)\"");

    private final TestCluster cluster;
    private final List<KeyHistory> histories;

    /** Keys that were acknowledged before the backup and are never changed. */
    private final Set<String> older;

    /** Starts tracking a backup that begins now. */
    ClusterBackup(TestCluster cluster, ClusterClients clients) {
        this.cluster = cluster;
        this.histories = clients.present();
        this.older = new HashSet<>(clients.plain().there());
        older.addAll(cluster.probes.witnesses());
    }

    /**
     * Backs up through a node, restores the backup and adds its contents to the histories. Any fault may prevent this.
     */
    void make(int which) throws IOException, InterruptedException {
        TestNode node = cluster.node(which);
        long start = System.nanoTime();
        Matcher directory = DIRECTORY.matcher(cluster.ask(which, "POST", "/api/v1/checkpoint"));
        long end = System.nanoTime();
        if (directory.find()) {
            Path copy = node.directory.resolve("restored");
            synchronized (cluster) { // Prevents a power cut while the disk is being read.
                try {
                    var unused = Stave.restore(Path.of(directory.group(1)), copy);
                    read(copy, start, end);
                    cluster.recordEvent(NodeEvent.BACKUP);
                } catch (StaveException e) {
                    if (which
                            != cluster
                                    .nodeWithDataLoss()) { // otherwise the checkpoint may have been lost with the disk
                        throw e;
                    }
                }
            }
        } else if (cluster.events()
                .containsKey(NodeEvent.SPLIT_SHARD)) { // A cluster with several shards has no checkpoint.
            ofShards(node);
        }
    }

    private void ofShards(TestNode node) throws IOException, InterruptedException {
        Path place = Files.createTempDirectory(node.directory, "backup");
        Path target = place.resolve("target");
        long start = System.nanoTime();
        if (!isMade(node, target)) {
            return; // Nodes may still write there, so it is deleted with the cluster.
        }
        long end = System.nanoTime();
        Path data = place.resolve("restored");
        List<String> arguments = List.of("backup", "restore", target.toString(), "--data", data.toString());
        try (Jvm restore = Jvm.start(Main.class, List.of(), arguments)) {
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
            while (restore.isAlive()) {
                if (System.nanoTime() > deadline) {
                    return;
                }
                TimeUnit.MILLISECONDS.sleep(50);
            }
            if (restore.join() == 0) {
                read(data.resolve("store"), start, end);
                cluster.recordEvent(NodeEvent.BACKUP_OF_SHARDS);
            } else if (!mayBeDamaged()) {
                throw new AssertionError("the backup in " + target + " cannot be restored:\n" + restore.output());
            }
        }
        try {
            Scratch.deleteAll(place);
        } catch (IOException | UncheckedIOException e) {
            // A node has just cleaned up there; the rest is deleted with the cluster.
        }
    }

    private boolean mayBeDamaged() {
        int nodeWithDataLoss = cluster.nodeWithDataLoss();
        return nodeWithDataLoss != TestCluster.NO_NODE && cluster.node(nodeWithDataLoss).hadBadDisk;
    }

    /** Works like {@code stave backup create}, but never reads the node's disk, which may lose power at any time. */
    private static boolean isMade(TestNode node, Path target) throws InterruptedException {
        FutureTask<Boolean> backup = new FutureTask<>(() -> {
            try (Repository repository = Repositories.open(target.toString(), true)) {
                if (!CheckpointSocket.isSharded(node.data())) {
                    return false;
                }
                var unused = CheckpointSocket.createBackup(node.data(), repository, Duration.ZERO, (done, total) -> {});
                return true;
            } catch (BackupException e) {
                return false; // Any fault may prevent the backup.
            }
        });
        new Thread(backup, "backup").start();
        try {
            return backup.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (TimeoutException e) {
            backup.cancel(true);
            return false;
        } catch (ExecutionException e) {
            throw new AssertionError("a backup neither succeeded nor was rejected", e);
        }
    }

    /** Adds a restored store's contents to the histories and deletes the store. */
    private void read(Path store, long start, long end) throws IOException {
        try (Replica data = new Replica(store, transaction -> new CompletableFuture<>(), Runnable::run)) {
            Function<String, @Nullable Value> backup =
                    key -> data.get(NamespacedKey.of(Namespace.DEFAULT, key.getBytes(UTF_8)));
            addTo(histories, backup, start, end);
            if (!mayBeDamaged()) {
                requireAll(older, backup);
            }
        } finally {
            Scratch.deleteAll(store);
        }
    }

    static void requireAll(Set<String> keys, Function<String, @Nullable Value> backup) {
        List<String> missing =
                keys.stream().filter(key -> backup.apply(key) == null).sorted().toList();
        if (!missing.isEmpty()) {
            throw new AssertionError("a backup lacks writes that were acknowledged before it began: " + missing);
        }
    }

    /** Adds a backup's contents to the histories, as reads between {@code start} and {@code end}. */
    static void addTo(List<KeyHistory> histories, Function<String, @Nullable Value> backup, long start, long end) {
        for (KeyHistory history : histories) {
            String key = history.key();
            List<String> halves = KeyReader.halves(key);
            Long value = halves.isEmpty() ? number(backup.apply(key), key.contains("count")) : pair(halves, backup);
            if (value != null) {
                history.add(new Operation(Kind.READ, 0, value, start, end, "backup", false));
            }
        }
    }

    private static Long pair(List<String> halves, Function<String, @Nullable Value> backup) {
        Long one = number(backup.apply(halves.get(0)), true);
        Long other = number(backup.apply(halves.get(1)), true);
        if (one == null || !one.equals(other)) {
            throw new AssertionError("the backup contains a partial transaction: " + one + " and " + other);
        }
        return one;
    }

    /** Returns null for a chunked value, which is skipped. */
    private static @Nullable Long number(@Nullable Value value, boolean counts) {
        if (value == null) {
            return KeyHistory.ABSENT;
        }
        return value.isChunked()
                ? null
                : counts
                        ? (Long) Long.parseLong(new String(value.bytes(), UTF_8))
                        : ClusterClients.value(value.bytes());
    }
}
