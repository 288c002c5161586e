package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.Options;
import io.stave.server.cluster.machine.NodeHost;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeContextTest {

    @Test
    void replicasCompressOnlyOnceEveryNodeCanReadTheResult(@TempDir Path root) {
        NodeContext node = NodeContext.of(root, Runnable::run, NodeHost.of(root), Map.of(), "", Compression.ZSTD);
        Options options = node.withCompression(Options.defaults());
        assertEquals(Compression.ZSTD, options.compression());

        node.featureVersions().agreed(FeatureVersions.COMPRESSION - 1);
        assertFalse(options.compressionReady().getAsBoolean());
        node.featureVersions().agreed(FeatureVersions.COMPRESSION);
        assertTrue(options.compressionReady().getAsBoolean());
    }
}
