package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.io.PowerCut;
import io.stave.server.cluster.machine.SmallFile;
import io.stave.server.cluster.node.ShardDirectories;
import io.stave.server.cluster.wire.CertificateAuthority;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the files a node keeps outside its stores survive a power loss. */
class NodeDurabilityTest {

    private final PowerCut disk = new PowerCut();

    @TempDir
    private Path root;

    private void assertDurable() {
        assertEquals(Set.of(), disk.lost());
        assertEquals(Set.of(), disk.unforced());
    }

    @Test
    void nodeMetadataFileSurvivesPowerLoss() throws IOException {
        DurableFiles.write(disk.at(root.resolve("run")), "number = 1");
        assertEquals(Map.of("number", "1"), SmallFile.read(root.resolve("run")));
        assertDurable();
    }

    @Test
    void shardDirectoryCreationAndDeletionSurvivePowerLoss() throws IOException {
        ShardDirectories shards = new ShardDirectories(disk.at(root));
        shards.commit(1, shards.stage(1, PeerId.parsePeer("127.0.0.1:1:2")));
        assertDurable();
        shards.delete(1);
        assertDurable();
    }

    @Test
    void certificateAuthorityFilesAreFsynced() throws IOException {
        CertificateAuthority.create().write(disk.at(root));
        assertEquals(Set.of(root), disk.unforced(), "the caller fsyncs the directory by renaming it");
    }
}
