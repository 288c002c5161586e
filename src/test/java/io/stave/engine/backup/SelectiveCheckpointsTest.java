package io.stave.engine.backup;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.spi.SelectiveCheckpoints;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the checkpoint of a shard split waits for nothing that grows with the store. */
class SelectiveCheckpointsTest {

    private static final byte[] KEY = {1};

    @TempDir
    private Path directory;

    private Stave open(String name) throws IOException {
        return Engine.open(RealDirectory.create(directory.resolve(name)), Options.defaults(), INLINE);
    }

    private void link(Stave store, String name) {
        ((SelectiveCheckpoints) store).checkpoint(directory.resolve(name), file -> false);
    }

    @Test
    void checkpointOfACheckpointNeedsNoKeydirLoadAndKeepsTheImage() throws IOException {
        try (Stave parent = open("parent")) {
            parent.put(KEY, new byte[1]);
            StoreInternals.saveImage(parent);
            link(parent, "child");
        }
        try (Stave child = open("child")) {
            child.put(KEY, new byte[2]);
        }
        try (Stave child = open("child")) {
            child.put(KEY, new byte[3]);
            link(child, "grandchild");
            assertFalse(StoreInternals.keydirLoad(child).isComplete());
        }
        try (Stave grandchild = open("grandchild")) {
            assertTrue(StoreInternals.keydirLoad(grandchild).isDeferred());
            assertEquals(Map.of(), StoreInternals.keydirLoad(grandchild).image().rejected());
            assertArrayEquals(new byte[3], grandchild.get(KEY));
        }
    }

    @Test
    void checkpointCompletesWhileAnotherIsVerifying() throws IOException {
        try (Stave store = Stave.open(directory.resolve("parent"))) {
            store.put(KEY, new byte[1]);
            ((SelectiveCheckpoints) store).checkpoint(directory.resolve("slow"), file -> {
                CompletableFuture.runAsync(() -> link(store, "child"))
                        .orTimeout(1, TimeUnit.MINUTES)
                        .join();
                return true;
            });
        }
        try (Stave child = open("child")) {
            assertArrayEquals(new byte[1], child.get(KEY));
        }
    }
}
