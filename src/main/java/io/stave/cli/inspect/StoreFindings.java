package io.stave.cli.inspect;

import io.stave.MergePlan;
import io.stave.RecoveryReport;
import io.stave.Stats;
import io.stave.cli.common.Json.OmitIfNull;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.HintFile;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time summary of a store's contents and space usage.
 *
 * @param store the directory
 * @param time when it was inspected
 * @param storeId the store's id
 * @param generation the MANIFEST generation
 * @param writer the process that has it open for writing, if known
 * @param checkpoint whether it is a checkpoint that has never been opened for writing
 * @param keys the number of keys that a scan finds
 * @param lastVersion the highest version
 * @param files disk usage by file type
 * @param space live and dead bytes in segments, as a merge would count them
 * @param compression the effect of compression; null if no segment is compressed
 * @param keydir keydir statistics
 * @param image the state of the keydir image; null if there is none
 * @param scrub the last complete pass of the background scrub; null if there has been none
 * @param segments the segments
 * @param entries the results of reading every record; null if that was not requested
 * @param blobs blob statistics; null if there are no blobs
 * @param drops the unfinished drops; null if there are none
 * @param merge what a merge would do
 * @param recovery the work done to open the store
 * @param anomalies the problems found in the parts that were read
 */
public record StoreFindings(
        String store,
        Instant time,
        String storeId,
        long generation,
        @Nullable Writer writer,
        boolean checkpoint,
        long keys,
        long lastVersion,
        DiskUsage files,
        Space space,
        @OmitIfNull @Nullable Compression compression,
        Stats.Keydir keydir,
        @OmitIfNull @Nullable ImageFindings image,
        @OmitIfNull @Nullable Scrub scrub,
        List<Segment> segments,
        @Nullable Entries entries,
        @OmitIfNull @Nullable BlobFindings blobs,
        @OmitIfNull @Nullable List<DropFindings> drops,
        MergePlan merge,
        Recovery recovery,
        List<Anomaly> anomalies)
        implements HasAnomalies {

    /** Explains {@link #checkpoint}. */
    public static final String CHECKPOINT = "a checkpoint: opening it for writing turns it into a store";

    /** Returns a sentence on the damaged segments that a merge would skip, or null if there are none. */
    public @Nullable String skippedByMerge() {
        long damaged = segments.stream().filter(Segment::damaged).count();
        return damaged == 0
                ? null
                : "A merge skips " + Units.counted(damaged, "damaged segment")
                        + " until the affected keys are overwritten, deleted or repaired.";
    }

    /** Whether a segment's hint has passed every check so far; null if it has none. */
    public @Nullable Boolean isHintValid(Segment segment) {
        return segment.hint() == null ? null : segment.hint() && !hasProblem(HintFile.name(segment.id()));
    }

    private boolean hasProblem(String file) {
        return anomalies.stream()
                .anyMatch(anomaly -> anomaly.isCorruption() && anomaly.file().equals(file));
    }

    /** A process that has the store open for writing. */
    public record Writer(long pid, String host, String since) {}

    /** The end of a pass of the background scrub, and the time since then. */
    public record Scrub(Instant completed, long ageSeconds) {

        /** Rounds the age down to days, hours or minutes. */
        public String describeAge() {
            Duration age = Duration.ofSeconds(ageSeconds);
            if (age.toDays() > 1) {
                return Units.counted(age.toDays(), "day");
            }
            return age.toHours() > 1 ? Units.counted(age.toHours(), "hour") : Units.counted(age.toMinutes(), "minute");
        }
    }

    /** Disk usage by file type, in bytes. */
    public record DiskUsage(long segments, long hints, long image, long blobs, long others, long total) {

        /** Lists the sizes of the store's data and index files. */
        public String describe() {
            return "segments " + Units.bytes(segments) + ", hints " + Units.bytes(hints)
                    + (image == 0 ? "" : ", keydir image " + Units.bytes(image))
                    + (blobs == 0 ? "" : ", blobs " + Units.bytes(blobs));
        }
    }

    /** A breakdown of the bytes in all segments. */
    public record Space(long bytes, long live, long dead, long expired, long tombstones, double amplification) {}

    /**
     * Totals over the compressed segments.
     *
     * @param bytes their length, including dictionaries
     * @param uncompressedBytes their length without compression
     * @param ratio {@code bytes} divided by {@code uncompressedBytes}
     */
    public record Compression(int segments, long bytes, long uncompressedBytes, double ratio) {

        /** Summarizes the compression of a store with this many segments. */
        public String describe(int allSegments) {
            return String.format(Locale.ROOT, "ratio %.2f: ", ratio) + Units.bytes(uncompressedBytes)
                    + " compressed to " + Units.bytes(bytes) + ", in " + segments + " of "
                    + Units.counted(allSegments, "segment");
        }
    }

    /**
     * Statistics of one segment.
     *
     * @param damaged whether this inspection has found damage in it
     * @param written the file's modification time: the last append, or the merge that created it
     * @param hint whether recovery would trust its hint; null for an active segment
     */
    public record Segment(
            long id,
            String file,
            String state,
            long bytes,
            long live,
            long dead,
            long expired,
            long tombstones,
            boolean damaged,
            @Nullable Instant written,
            @Nullable Boolean hint) {}

    /**
     * Statistics of the live entries.
     *
     * @param count the number of live entries
     * @param expired the number of expired entries, not included in {@code count}
     * @param keyLengths record counts and sizes by key length
     * @param valueLengths record counts and sizes by value length
     * @param ages entries by the age of their segment file
     * @param timesToLive expiring entries by remaining time to live
     * @param biggest the largest entries
     * @param keySpaces the largest key spaces, blobs included; null if there are none
     */
    public record Entries(
            long count,
            long expired,
            List<RecordHistogram.Bucket> keyLengths,
            List<RecordHistogram.Bucket> valueLengths,
            List<Span> ages,
            List<Span> timesToLive,
            List<LargeEntry> biggest,
            @OmitIfNull @Nullable List<Span> keySpaces) {}

    /** A time range or key space, with the number of entries in it and the size of their records. */
    public record Span(String name, long count, long bytes) {}

    /** One of the largest entries. */
    public record LargeEntry(String key, int keyLength, long valueLength, String segment) {}

    /**
     * The work done to open the store.
     *
     * @param report the recovery report of the read-only open
     * @param phases the duration of each phase in milliseconds; they add up to the whole open
     */
    public record Recovery(RecoveryReport report, List<Phase> phases) {}

    /** One phase of recovery. */
    public record Phase(String name, long bytes, double millis) {}
}
