package io.stave;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;

/**
 * The result of a {@linkplain Stave#checkpoint checkpoint} or a {@linkplain Stave#restore restore}.
 *
 * @param directory the destination directory
 * @param version the checkpoint reflects every write up to this version and none after it
 * @param segments the number of segments
 * @param blobs the number of blobs
 * @param bytes the total size of the segments and blobs, excluding hints
 * @param kept the number of those files already present from an earlier checkpoint in the same directory
 * @param linked the number of files hard-linked to the store's; they take no extra space until a merge replaces the
 *     originals
 * @param copied the number of files copied, either because the directories cannot share files or because this was a
 *     restore
 * @param bytesCopied the total size of the copied files
 * @param duration the elapsed time of the call
 * @since 0.1
 */
public record CheckpointReport(
        Path directory,
        long version,
        int segments,
        int blobs,
        long bytes,
        int kept,
        int linked,
        int copied,
        long bytesCopied,
        Duration duration) {

    /** Rejects null components. */
    public CheckpointReport {
        Objects.requireNonNull(directory, "directory");
        Objects.requireNonNull(duration, "duration");
    }
}
