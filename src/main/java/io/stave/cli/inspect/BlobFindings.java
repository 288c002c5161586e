package io.stave.cli.inspect;

import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Statistics on a store's blobs.
 *
 * @param files the number of blob files, excluding pending uploads
 * @param fileBytes the total size of those files
 * @param live the number of blobs referenced by live records; null if the records were not read
 * @param liveBytes the total length of their values
 * @param orphans the number of unreferenced blobs, which the next open for writing deletes
 * @param orphanBytes the total size of the orphans
 * @param damaged the number of live blobs that are corrupt or missing; null if the blobs were not read
 * @param uploads uploads that have been neither committed nor aborted
 */
public record BlobFindings(
        long files,
        long fileBytes,
        @Nullable Long live,
        @Nullable Long liveBytes,
        @Nullable Long orphans,
        @Nullable Long orphanBytes,
        @Nullable Long damaged,
        List<PendingUpload> uploads) {

    public static final String NOT_IN_PLAN =
            "Blob files are not counted. 'stave info' without --quick shows those that a merge would delete.";

    /** A resumable upload, with the chunks and bytes received so far. */
    public record PendingUpload(long id, Instant begun, int chunks, long bytes) {}

    /** Returns a sentence on the blobs that a merge deletes in addition to what its plan counts, or null. */
    public static @Nullable String freedByMerge(@Nullable BlobFindings found) {
        if (found == null || found.files == 0) {
            return null;
        }
        if (found.live == null || found.liveBytes == null) {
            return NOT_IN_PLAN;
        }
        long files = found.files - found.live;
        return files <= 0
                ? null
                : "It would also delete " + Units.counted(files, "blob file") + " of about "
                        + Units.bytes(Math.max(0, found.fileBytes - found.liveBytes)) + ".";
    }

    /** Formats the findings; empty if the store has no blobs. */
    static List<String> lines(@Nullable BlobFindings found, Style style) {
        List<String> lines = new ArrayList<>();
        if (found == null) {
            return lines;
        }
        Long live = found.live();
        Long bytes = found.liveBytes();
        if (live == null || bytes == null) {
            lines.add(Units.counted(found.files(), "file") + " of " + Units.bytes(found.fileBytes()));
        } else {
            lines.add(verdict(live, bytes, found.damaged(), style));
        }
        Long orphans = found.orphans();
        Long orphanBytes = found.orphanBytes();
        if (orphans != null && orphanBytes != null && orphans > 0) {
            lines.add(
                    style.dim(
                            Units.counted(orphans, "file") + " of " + Units.bytes(orphanBytes)
                                    + " that no live record refers to: dropped, left by a crash, or just written."
                                    + " 'stave merge' deletes those that a store does not need; a checkpoint's next update does the same"));
        }
        if (!found.uploads().isEmpty()) {
            long arrived =
                    found.uploads().stream().mapToLong(PendingUpload::bytes).sum();
            lines.add(Units.counted(found.uploads().size(), "pending upload") + ", " + Units.bytes(arrived)
                    + " received");
        }
        return lines;
    }

    private static String verdict(long live, long bytes, @Nullable Long damaged, Style style) {
        String what = Units.bytes(bytes) + " in " + Units.counted(live, "blob");
        if (damaged == null || live == 0) {
            return what;
        }
        return damaged == 0
                ? style.good(style.tick()) + " all chunks are valid: " + what
                : style.bad(style.cross()) + " " + Units.count(damaged) + " damaged or missing: " + what;
    }
}
