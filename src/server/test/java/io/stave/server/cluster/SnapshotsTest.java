package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.NodeManager;
import io.stave.Stave;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests Raft snapshots. */
@Tag("long")
class SnapshotsTest extends TestNodes {

    /** Triggers a snapshot and returns whether it was taken. The node may reset the margin at any time. */
    static boolean snapshot(ClusterService node) {
        return snapshot("data", node.member());
    }

    private static boolean snapshot(String group, RaftMember member) {
        Node raftNode = NodeManager.getInstance().get(group, member.self());
        raftNode.getOptions().setSnapshotLogIndexMargin(0);
        CompletableFuture<Boolean> response = new CompletableFuture<>();
        raftNode.snapshot(status -> response.complete(status.isOk()));
        return response.join();
    }

    /** An earlier backup verified the segment. A node that installed it could never start again. */
    @Test
    void corruptSegmentPreventsASnapshot() throws Exception {
        useFreshCluster();
        byte[] value = "what a disk is going to change".getBytes(StandardCharsets.US_ASCII);
        run(0, new Put(key("k"), value));
        nodes.get(0).member().files().copyTo(directory.resolve("backup"));
        assertTrue(damage(value), "the value is in a segment");
        assertFalse(snapshot(nodes.get(0)));
        assertTrue(nodes.get(0).members().get(0).problem().contains("damaged"));
    }

    /** Corrupts the first byte of a value in the backup's files, which are shared with the node. */
    private boolean damage(byte[] value) throws IOException {
        try (DirectoryStream<Path> segments = Files.newDirectoryStream(directory.resolve("backup"), "*.seg")) {
            for (Path segment : segments) {
                byte[] bytes = Files.readAllBytes(segment);
                int place = new String(bytes, StandardCharsets.ISO_8859_1)
                        .indexOf(new String(value, StandardCharsets.ISO_8859_1));
                if (place >= 0) {
                    bytes[place]++;
                    Files.write(segment, bytes, StandardOpenOption.WRITE);
                    return true;
                }
            }
        }
        return false;
    }

    @Test
    void oldDataLeftByACrashDuringSnapshotInstallIsDeletedAtStartup() throws Exception {
        useFreshCluster();
        Path old = Files.createDirectory(
                NodeDirectory.of(directory.resolve("node0")).resolve("data.old"));
        restart(0);
        assertFalse(Files.exists(old));
    }

    @Test
    void installedSnapshotSharesItsFilesWithTheDataAndStaysIntact() throws Exception {
        useFreshCluster();
        run(0, new Put(key("k"), new byte[100_000]));
        assertTrue(snapshot(nodes.get(0)));
        join();
        run(1, new Put(key("later"), new byte[1]));
        restart(1);

        Path root = NodeDirectory.of(directory.resolve("node1"));
        Path largest;
        try (Stream<Path> files = Files.walk(root)) {
            largest = files.filter(file ->
                            file.toString().endsWith(".seg") && file.toString().contains("snapshot_"))
                    .max(Comparator.comparingLong(file -> file.toFile().length()))
                    .orElseThrow();
        }
        assertTrue(Files.isSameFile(largest, root.resolve("data").resolve(largest.getFileName())));
        assertTrue(Stave.restore(largest.getParent(), directory.resolve("restored"))
                        .bytes()
                > 100_000);
    }

    /** The install has replaced the store that the node copied for its previous snapshot. */
    @Test
    void nodeCanTakeSnapshotsAfterInstallingOneFromTheLeader() throws Exception {
        useFreshCluster();
        NamespacedKey counter = key("counter");
        join();
        join();
        run(0, new Add(counter, 1));
        until(() -> snapshot(nodes.get(2)));
        nodes.get(2).checkpoint().join();
        nodes.get(2).close();
        for (int i = 0; i < 2; i++) {
            // The second snapshot truncates the log up to the first.
            run(0, new Add(counter, 1));
            until(() -> snapshot(nodes.get(0)));
            until(() -> snapshot(nodes.get(1)));
        }
        nodes.set(2, open(2));
        until(() -> nodes.get(2).health().ready());
        assertTrue(nodes.get(2).member().replica().applied() > 0);
        run(0, new Add(counter, 1));
        until(() -> snapshot(nodes.get(2)));
        nodes.get(2).checkpoint().join();
    }

    /** The corrupt value shows which step reads the data. */
    @Test
    void childShardServesBeforeItsFilesAreVerified() throws Exception {
        useFreshCluster();
        byte[] value = "read only after the split".getBytes(StandardCharsets.US_ASCII);
        run(0, new Put(key("k"), value));
        nodes.get(0).member().files().linkTo(directory.resolve("backup"));
        run(0, new Add(key("counter"), 1));
        assertTrue(damage(value), "the value is in a segment");

        splitInto(2);

        assertEquals(2, runOnce(0, new Add(key("counter"), 1)));
        until(() -> nodes.get(0).shards().here().stream()
                .allMatch(shard -> shard.supervisor().damage().contains("damaged")));
    }

    @Test
    void completedCleanupIsNotRepeatedAfterARestart() throws Exception {
        useFreshCluster();
        run(0, new Add(key("a"), 1));
        run(0, new Add(key("b"), 1));
        splitInto(2);
        LocalShard shard = nodes.get(0).shards().local(2);
        shard.deleteForeign(() -> {});
        shard.member().files().saveCleanup();

        restart(0);
        awaitReady(nodes);

        AtomicBoolean searched = new AtomicBoolean();
        nodes.get(0).shards().local(2).deleteForeign(() -> searched.set(true));
        assertFalse(searched.get());
        nodes.get(0).shards().local(3).deleteForeign(() -> searched.set(true));
        assertTrue(searched.get());
    }

    @Test
    void idleGroupReplacesASnapshotOfDataThatWasSplitOff() throws Exception {
        useFreshCluster();
        for (int i = 0; i < 4; i++) {
            run(0, new Put(key("k" + i), new byte[500_000]));
        }
        splitInto(2);
        LocalShard home = nodes.get(0).shards().home();
        until(() -> home.replica().children().isEmpty() && snapshot(nodes.get(0)));
        Node raftNode = NodeManager.getInstance().get("data", home.member().self());
        raftNode.getOptions().setSnapshotLogIndexMargin(1_000);
        long taken = home.context().snapshots().get();

        home.deleteForeign(() -> {});
        var unused = home.replica().store().merge();

        until(() -> {
            home.deleteForeign(() -> {});
            raftNode.snapshot(status -> {}); // as JRaft's timer does
            return home.context().snapshots().get() > taken;
        });
    }

    @Test
    void peersServeAShardWhileItsLocalReplicaReceivesASnapshot() throws Exception {
        useFreshCluster();
        grow(3);
        splitInto(2);
        NamespacedKey counter = key("b");
        assertEquals(2, nodes.get(0).shard(counter));
        nodes.get(2).close();
        for (int i = 0; i < 2; i++) {
            runOnce(0, new Add(counter, 1));
            for (ClusterService node : nodes.subList(0, 2)) {
                var unused = node.get(counter, Consistency.QUORUM).join();
                until(() -> snapshot("shard-2", node.shards().local(2).member()));
            }
        }
        ClusterService late = open(2);
        nodes.set(2, late);
        until(() -> late.shards().local(2) != null);
        LocalShard local = late.shards().local(2);

        // Holding the commit lock keeps the replica from catching up.
        Value read = local.replica().write(() -> {
            until(() -> local.context().snapshotBytes().get() > 0);
            runOnce(0, new Add(counter, 1));
            return late.get(counter, Consistency.QUORUM).join();
        });

        assertEquals("3", new String(read.bytes(), StandardCharsets.US_ASCII));
        until(() -> late.shards().shard(2) == local);
    }
}
