package io.stave.server.replica;

import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.spi.SelectiveCheckpoints;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Keeps a checkpoint of a store up to date in a dedicated directory. Updating it is incremental, and so cheaper than
 * taking a new one.
 */
final class RollingCheckpoint {

    private static final String MANIFEST = "MANIFEST";

    private RollingCheckpoint() {}

    /**
     * Updates the checkpoint. Recreates it if it has lost its MANIFEST, or if the store has since been replaced by a
     * snapshot or a backup.
     */
    static CheckpointReport take(Stave store, Path into) {
        SelectiveCheckpoints checkpoints = (SelectiveCheckpoints) store;
        try {
            return checkpoints.checkpointForUpload(into);
        } catch (IllegalArgumentException | CorruptionException e) {
            // Keep a checkpoint that has been turned into a store, and the last good one of a damaged store.
            if (!Files.exists(into.resolve(StoreFiles.CHECKPOINT))
                    || (e instanceof CorruptionException && Files.exists(into.resolve(MANIFEST)))) {
                throw e;
            }
            markUnfinished(into);
            return checkpoints.checkpointForUpload(into);
        }
    }

    /** Makes the files count as leftovers, which the next checkpoint deletes. */
    private static void markUnfinished(Path checkpoint) {
        try (RealDirectory directory = RealDirectory.open(checkpoint)) {
            directory.delete(StoreFiles.CHECKPOINT_UPDATE); // only an empty one marks a first checkpoint
            directory.create(StoreFiles.CHECKPOINT_UPDATE).close();
            directory.delete(MANIFEST);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
