package io.stave;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The result of a {@linkplain Stave#checkpoint(Path) checkpoint} or a {@linkplain Stave#restore restore}.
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
 * @param duration the time from the call until the checkpoint was complete
 * @param files all files that a copy of the checkpoint needs, with the MANIFEST last. A directory with these files is a
 *     store. Since 0.8
 * @param preserved the subdirectory in which this call has kept the previous checkpoint, because a repair of the store
 *     has since lost records; otherwise null. Stave never deletes it. Since 0.10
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
        Duration duration,
        List<CheckpointFile> files,
        @Nullable Path preserved) {

    /** Rejects null components. */
    public CheckpointReport {
        Objects.requireNonNull(directory, "directory");
        Objects.requireNonNull(duration, "duration");
        files = List.copyOf(files);
    }

    /**
     * Creates a report without files.
     *
     * @param directory the destination directory
     * @param version the last version that the checkpoint reflects
     * @param segments the number of segments
     * @param blobs the number of blobs
     * @param bytes the total size of the segments and blobs
     * @param kept the number of files that were already present
     * @param linked the number of linked files
     * @param copied the number of copied files
     * @param bytesCopied the total size of the copied files
     * @param duration the elapsed time
     */
    public CheckpointReport(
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
        this(directory, version, segments, blobs, bytes, kept, linked, copied, bytesCopied, duration, List.of());
    }

    /**
     * Creates a report without a preserved checkpoint.
     *
     * @param directory the destination directory
     * @param version the last version that the checkpoint reflects
     * @param segments the number of segments
     * @param blobs the number of blobs
     * @param bytes the total size of the segments and blobs
     * @param kept the number of files that were already present
     * @param linked the number of linked files
     * @param copied the number of copied files
     * @param bytesCopied the total size of the copied files
     * @param duration the elapsed time
     * @param files the files that a copy needs
     */
    public CheckpointReport(
            Path directory,
            long version,
            int segments,
            int blobs,
            long bytes,
            int kept,
            int linked,
            int copied,
            long bytesCopied,
            Duration duration,
            List<CheckpointFile> files) {
        this(directory, version, segments, blobs, bytes, kept, linked, copied, bytesCopied, duration, files, null);
    }

    /** Counts the files instead of listing them, since there may be thousands. */
    @Override
    public String toString() {
        return "CheckpointReport[directory=" + directory + ", version=" + version + ", segments=" + segments
                + ", blobs=" + blobs + ", bytes=" + bytes + ", kept=" + kept + ", linked=" + linked + ", copied="
                + copied + ", bytesCopied=" + bytesCopied + ", duration=" + duration + ", files=" + files.size()
                + (preserved == null ? "" : ", preserved=" + preserved) + "]";
    }
}
