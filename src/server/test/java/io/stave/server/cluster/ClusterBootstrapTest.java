package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.node.NodeDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClusterBootstrapTest {

    @TempDir
    private Path directory;

    /** Simulates a replaced or unmounted disk. */
    @Test
    void standaloneServerRefusesToStartInAWipedClusterNodeDirectory() throws Exception {
        Path data = directory.resolve("data");
        assertDoesNotThrow(() -> NodeDirectory.requireNoLostNode(data));
        String invitation = ClusterBootstrap.create(data, "127.0.0.1:" + NetworkTest.freePort());
        assertDoesNotThrow(() -> NodeDirectory.requireNoLostNode(data));
        Directories.delete(data);
        IllegalStateException error =
                assertThrows(IllegalStateException.class, () -> NodeDirectory.requireNoLostNode(data));
        String address = invitation.substring(0, invitation.indexOf('/'));
        assertTrue(error.getMessage().contains(address), error.getMessage());
        restore(data);
        assertDoesNotThrow(() -> NodeDirectory.requireNoLostNode(data), "the directory contains a restored store");
    }

    /** As in the packages, where the server may not create files next to its directory. */
    @Test
    void markerGoesIntoTheDirectoryThatIsProvidedForIt() throws Exception {
        Path data = directory.resolve("data");
        Path marker = Files.createDirectory(directory.resolve("data.marker")).resolve("node");
        assertDoesNotThrow(() -> NodeDirectory.requireNoLostNode(data));
        NodeDirectory.writeMarker(data, PeerId.parsePeer("127.0.0.1:7380"));
        assertThrows(IllegalStateException.class, () -> NodeDirectory.requireNoLostNode(data));
        Files.delete(marker);
        assertDoesNotThrow(() -> NodeDirectory.requireNoLostNode(data));
        for (String file : List.of("stave.service", "Dockerfile", "debian/postinst", "debian/postrm")) {
            assertTrue(Files.readString(Path.of("src/server/package", file)).contains("stave.marker"), file);
        }
    }

    private static void restore(Path data) throws IOException {
        io.stave.Stave.open(data.resolve("store")).close();
    }
}
