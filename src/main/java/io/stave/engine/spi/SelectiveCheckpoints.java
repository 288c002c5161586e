package io.stave.engine.spi;

import io.stave.CheckpointReport;
import java.nio.file.Path;
import java.util.function.Predicate;

/** A store whose checkpoints can skip verification, which is what makes them take time proportional to the data. */
public interface SelectiveCheckpoints {

    /**
     * Takes a checkpoint like {@link io.stave.Stave#checkpoint(Path)}, without waiting for other checkpoints in
     * progress.
     *
     * @param directory a new directory
     * @param verify selects, by their path in that directory, the segments and hints to read and verify
     */
    void checkpoint(Path directory, Predicate<Path> verify);

    /**
     * Like {@link io.stave.Stave#checkpoint(Path)}, but an update keeps a file even if it is known to be damaged. The
     * caller must verify what it uploads, and may have an intact copy already.
     */
    CheckpointReport checkpointForUpload(Path directory);

    /**
     * Verifies the store's own segment or blob, after a copy of it has turned out to be damaged. The store reports what
     * it finds, and removes the file if only dead records are affected.
     */
    void recheck(String file);

    /**
     * Updates the keydir image in the background, so that the open of a checkpoint has little to replay.
     *
     * @return whether it is up to date already; poll until it is
     */
    boolean prepareCheckpoint();
}
