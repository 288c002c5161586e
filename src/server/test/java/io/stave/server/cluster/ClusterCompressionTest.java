package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.Compression;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests compression in a cluster of in-process nodes. */
@Tag("long")
@Timeout(600)
class ClusterCompressionTest extends TestNodes {

    private static final int DOCUMENTS = 200;

    /** The setting of the nodes that start next. */
    private @Nullable Compression compression;

    @Override
    ClusterService open(int node) throws IOException {
        return ClusterService.open(directory.resolve("node" + node), Map.of(), "", compression);
    }

    private static byte[] document(int number) {
        return ("{\"id\": " + number + ", \"text\": \"" + "to be or not to be ".repeat(20) + "\"}").getBytes(US_ASCII);
    }

    private void putDocuments() {
        for (int i = 0; i < DOCUMENTS; i++) {
            runOnce(0, new Put(key("document" + i), document(i)));
        }
    }

    private static void assertDocuments(ClusterService node) {
        for (int i = 0; i < DOCUMENTS; i++) {
            assertArrayEquals(
                    document(i),
                    node.get(key("document" + i), Consistency.QUORUM).join().bytes());
        }
    }

    private static boolean allSupportCompression(ClusterService node) {
        return node.shards().home().context().node().featureVersions().has(FeatureVersions.COMPRESSION);
    }

    private static boolean isCompressed(LocalShard shard) {
        try (StoreDirectory data =
                ReadOnlyDirectory.open(ReplicaStateMachine.data(shard.context().root()))) {
            return ManifestFile.read(data).hasCompressedSegments();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean mergeCompresses(LocalShard shard) {
        shard.replica().store().merge();
        return isCompressed(shard);
    }

    @Test
    void compressedValuesSurviveSplitsAndReachNewNodesInSnapshots() throws Exception {
        useFreshCluster();
        compression = Compression.ZSTD;
        restart(0);
        awaitReady(nodes);
        until(() -> allSupportCompression(nodes.get(0)));
        putDocuments();
        assertTrue(mergeCompresses(nodes.get(0).shards().home()));

        splitInto(2);
        for (LocalShard shard : nodes.get(0).shards().here()) {
            assertTrue(isCompressed(shard), "a new shard starts with its parent's segments");
            shard.deleteForeign(() -> {});
            assertTrue(mergeCompresses(shard));
        }
        assertDocuments(nodes.get(0));

        // Without the setting, these nodes can get compressed segments only from a snapshot.
        compression = null;
        grow(3);
        for (ClusterService node : nodes) {
            until(() ->
                    node.shards().here().stream().filter(LocalShard::isMember).count() == 2);
            assertDocuments(node);
            for (LocalShard shard : node.shards().here()) {
                shard.upToDate().join();
                assertTrue(isCompressed(shard));
            }
        }
        until(() -> nodes.get(1).shardList().stream()
                .allMatch(shard -> shard.nodes().size() == 3));
        nodes.remove(0).close();
        awaitUnreachable(1);
        awaitReady(nodes);
        assertDocuments(nodes.get(0));
    }

    @Test
    void nodesCompressOnlyAfterTheLastOneIsUpgraded() throws Exception {
        useFreshCluster();
        grow(3);
        until(() -> allSupportCompression(nodes.get(0)));
        PeerId old = nodes.get(2).member().self();
        nodes.remove(2).close();
        awaitUnreachable(1);

        // Restart the other two as if they had just been upgraded.
        int previous = FeatureVersions.COMPRESSION - 1;
        NamespacedKey agreed = NamespacedKey.clusterRecord("reads");
        runOnce(0, new Put(agreed, Integer.toString(previous).getBytes(US_ASCII)));
        nodes.forEach(node -> node.get(agreed, Consistency.QUORUM).join());
        nodes.forEach(ClusterService::close);
        compression = Compression.ZSTD;
        nodes.set(0, open(0));
        nodes.set(1, open(1));

        CertificateAuthority authority = CertificateAuthority.read(NodeDirectory.of(directory.resolve("node2")));
        Struct report = Fields.concat(Fields.of("name", old, "release", "0.3.0"), FeatureVersions.encode(previous));
        try (PeerNetwork network = new PeerNetwork(authority.issue(old.getIp()))) {
            ControlPlane control = new ControlPlane(network);
            control.serve(StateProtocol.STATE.name(), asker -> CompletableFuture.completedFuture(report));
            PeerServer listener = new PeerServer(network, old.getEndpoint());
            listener.registerProcessor(control);
            listener.init(null);
            try {
                for (ClusterService node : nodes) {
                    until(() -> node.members().stream()
                            .anyMatch(member ->
                                    member.answers() && member.release().equals("0.3.0")));
                }
                awaitReady(nodes);
                putDocuments();
                for (ClusterService node : nodes) {
                    assertDocuments(node);
                    assertFalse(mergeCompresses(node.shards().home()));
                }
            } finally {
                listener.shutdown();
            }
        }

        nodes.add(open(2));
        awaitReady(nodes);
        for (ClusterService node : nodes.subList(0, 2)) {
            until(() -> isCompressed(node.shards().home())); // in the background, without further writes
            assertDocuments(node);
        }
    }
}
