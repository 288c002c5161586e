package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.engine.io.WatchedFileSystem;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command.Put;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that writes are fsynced before they are acknowledged, since a power cut loses everything else. */
class FsyncTest {

    private static final Put PUT = new Put(NamespacedKey.of(Namespace.DEFAULT, new byte[] {1}), new byte[] {2});

    private final WatchedFileSystem files = new WatchedFileSystem();

    @TempDir
    private Path directory;

    private boolean wasFsynced() {
        return files.events().stream().anyMatch(event -> event.startsWith("fdatasync"));
    }

    private boolean fsyncsWrites(Durability durability) {
        Path store = files.watched(directory.resolve(durability + "/store"));
        try (StandaloneService server = StandaloneService.open(store, durability, Map.of())) {
            boolean unused = wasFsynced();
            assertTrue(server.execute(ServiceTransaction.of(PUT), Consistency.QUORUM)
                    .join()
                    .applied());
            return wasFsynced();
        }
    }

    @Test
    void writesAreFsyncedOnlyWithSyncDurability() {
        assertTrue(fsyncsWrites(Durability.SYNC));
        assertEquals(false, fsyncsWrites(Durability.OS), "otherwise this test could not detect a missing fsync");
    }

    @Test
    void hintedHandOffsAreFsyncedBeforeTheyAreAcknowledged() {
        try (HandOffStore store = new HandOffStore(files.watched(directory.resolve("kept")))) {
            store.accept("a:1:2", new HandOff(PUT, 1, 1, 1));
            boolean unused = wasFsynced();
            store.accept("a:1:2", new HandOff(PUT, 2, 2, 2));
            assertTrue(wasFsynced());
        }
    }
}
