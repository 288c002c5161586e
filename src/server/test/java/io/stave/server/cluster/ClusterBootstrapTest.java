package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.node.NodeDirectory;
import java.io.IOException;
import java.nio.file.Path;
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

    private static void restore(Path data) throws IOException {
        io.stave.Stave.open(data.resolve("store")).close();
    }
}
