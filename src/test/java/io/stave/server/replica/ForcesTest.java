package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.engine.io.WatchedFileSystem;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.replica.local.LocalStore;
import io.stave.server.service.Command.Put;
import io.stave.server.service.HandOff;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.Transaction;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What somebody was told is written is on the disk by then: a power cut takes all that is not. */
class ForcesTest {

    private static final Put PUT = new Put(Key.of(Namespace.DEFAULT, new byte[] {1}), new byte[] {2});

    private final WatchedFileSystem files = new WatchedFileSystem();

    @TempDir
    private Path directory;

    private boolean isForced() {
        return files.events().stream().anyMatch(event -> event.startsWith("fdatasync"));
    }

    private boolean forcesWrites(Durability durability) {
        Path store = files.watched(directory.resolve(durability + "/store"));
        try (LocalStore server = LocalStore.open(store, durability, Map.of())) {
            boolean unused = isForced();
            assertTrue(server.execute(Transaction.of(PUT), Consistency.QUORUM)
                    .join()
                    .applied());
            return isForced();
        }
    }

    @Test
    void aServerForcesWhatItAcknowledges() {
        assertTrue(forcesWrites(Durability.SYNC));
        assertEquals(false, forcesWrites(Durability.OS), "or this test would see nothing");
    }

    @Test
    void aNodeForcesWhatItKeepsForTheCluster() {
        try (HandOffStore store = new HandOffStore(files.watched(directory.resolve("kept")))) {
            store.take("a:1:2", new HandOff(PUT, 1, 1, 1));
            boolean unused = isForced();
            store.take("a:1:2", new HandOff(PUT, 2, 2, 2));
            assertTrue(isForced());
        }
    }
}
