package io.stave.server.replica;

import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;

/**
 * Keeps a checkpoint of a store up to date in a dedicated directory. Updating it is incremental, and so cheaper than
 * taking a new one.
 */
final class RollingCheckpoint {

    private RollingCheckpoint() {}

    /** Updates the checkpoint, or recreates it if the store has since been replaced by a snapshot or a backup. */
    static CheckpointReport take(Stave store, Path into) {
        try {
            return store.checkpoint(into);
        } catch (IllegalArgumentException e) {
            try (RealDirectory directory = RealDirectory.open(into)) {
                // Without a MANIFEST the files count as leftovers. A checkpoint that has been turned into a store is
                // kept.
                if (!directory.exists("CHECKPOINT") || !directory.delete("MANIFEST")) {
                    throw e;
                }
            } catch (IOException failure) {
                throw new UncheckedIOException(failure);
            }
            return store.checkpoint(into);
        }
    }
}
