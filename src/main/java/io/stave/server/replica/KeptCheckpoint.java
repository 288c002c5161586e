package io.stave.server.replica;

import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;

/** A checkpoint that is brought up to date each time, in a directory that nobody else writes. */
final class KeptCheckpoint {

    private KeptCheckpoint() {}

    /**
     * Takes one in the place of the last, also if that is of a store which was replaced by a copy or a backup since.
     */
    static CheckpointReport take(Stave store, Path into) {
        try {
            return store.checkpoint(into);
        } catch (IllegalArgumentException e) {
            try (RealDirectory directory = RealDirectory.open(into)) {
                // Without its list the files count as left over. If somebody has made it a store of his own, it stays.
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
