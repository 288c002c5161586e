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
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that writes are fsynced before they are acknowledged, since a power cut loses everything else. */
class FsyncTest {

    private static final int WRITES = 20;
    private static final Put PUT = new Put(NamespacedKey.of(Namespace.DEFAULT, new byte[] {1}), new byte[] {2});

    private final WatchedFileSystem files = new WatchedFileSystem();

    @TempDir
    private Path directory;

    private boolean wasFsynced() {
        return files.events().stream().anyMatch(event -> event.startsWith("fdatasync"));
    }

    /** A store also syncs when its writers pause, so one fsync proves nothing. */
    private boolean fsyncsEach(Runnable write) {
        for (int i = 0; i < WRITES; i++) {
            boolean unused = wasFsynced();
            write.run();
            if (!wasFsynced()) {
                return false;
            }
        }
        return true;
    }

    private boolean fsyncsWrites(Durability durability) {
        Path store = files.watched(directory.resolve(durability + "/store"));
        try (StandaloneService server = StandaloneService.open(store, durability, Map.of())) {
            return fsyncsEach(() -> assertTrue(server.execute(ServiceTransaction.of(PUT), Consistency.QUORUM)
                    .join()
                    .applied()));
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
            AtomicLong count = new AtomicLong();
            assertTrue(fsyncsEach(() -> {
                long next = count.incrementAndGet();
                store.accept("a:1:2", new HandOff(PUT, next, next, next));
            }));
        }
    }
}
