package io.stave.engine.backup;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A checkpoint without links shares no file with its store. */
class UnlinkedCheckpointTest {

    private static final CheckpointOptions COPY = CheckpointOptions.defaults().link(false);

    /** An update with links leaves such a hint after a rebuild of the MANIFEST. */
    @Test
    void updateReplacesTheLinkedHintOfACopiedSegment(@TempDir Path path) throws IOException {
        Path directory = path.resolve("store");
        Path backup = path.resolve("backup");
        try (Stave store = Stave.open(directory)) {
            store.put(new byte[1], new byte[1]);
            store.checkpoint(backup, COPY);
            String hint = store.stats().segments().get(0).fileName().replace(".seg", ".hint");
            Files.delete(backup.resolve(hint));
            Files.createLink(backup.resolve(hint), directory.resolve(hint));

            store.checkpoint(backup, COPY);

            assertFalse(Files.isSameFile(backup.resolve(hint), directory.resolve(hint)));
        }
    }

    /** After a crash, the store may write a hint only once a checkpoint has taken its segment. */
    @Test
    void updateAddsTheMissingHintOfASegmentThatItKeeps(@TempDir Path path) throws IOException {
        Path backup = path.resolve("backup");
        try (Stave store = Stave.open(path.resolve("store"))) {
            store.put(new byte[1], new byte[1]);
            store.checkpoint(backup, COPY);
            Path hint =
                    backup.resolve(store.stats().segments().get(0).fileName().replace(".seg", ".hint"));
            Files.delete(hint);

            store.checkpoint(backup, COPY);

            assertTrue(Files.exists(hint));
        }
    }
}
