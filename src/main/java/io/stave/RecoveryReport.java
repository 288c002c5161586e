package io.stave;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What was found and done when the store was opened. The values describe that one open and never change.
 *
 * @param duration the elapsed time of the {@code open} call
 * @param created whether a new store was created
 * @param clean whether the store had been closed cleanly and needed no recovery; true for a new store
 * @param segments the number of segments at the time of opening
 * @param keydirRestored whether the keydir image was used, so that only newer hints had to be read
 * @param keydirRejected why tables of the keydir image were not used, or null
 * @param segmentsFromHints segments whose keys were loaded from their hint
 * @param segmentsScanned segments that were scanned because they had no valid hint
 * @param segmentsSealed segments that the previous process left unsealed and that recovery sealed
 * @param bytesScanned bytes read from segments
 * @param recordsRecovered the number of keys once the keydir was loaded, including expired ones
 * @param hintsRejected unusable hints, whose segments were scanned
 * @param cuts torn tails that were truncated
 * @param droppedSegments file names of unsealed segments that were dropped because an earlier segment was torn
 * @param strayFilesDeleted names of deleted files that belonged to no live segment, such as the output of an
 *     interrupted merge
 * @since 0.1
 */
public record RecoveryReport(
        Duration duration,
        boolean created,
        boolean clean,
        int segments,
        boolean keydirRestored,
        @Nullable String keydirRejected,
        int segmentsFromHints,
        int segmentsScanned,
        int segmentsSealed,
        long bytesScanned,
        long recordsRecovered,
        List<RejectedHint> hintsRejected,
        List<Cut> cuts,
        List<String> droppedSegments,
        List<String> strayFilesDeleted) {

    /** Makes immutable copies of the lists. */
    public RecoveryReport {
        Objects.requireNonNull(duration, "duration");
        hintsRejected = List.copyOf(hintsRejected);
        cuts = List.copyOf(cuts);
        droppedSegments = List.copyOf(droppedSegments);
        strayFilesDeleted = List.copyOf(strayFilesDeleted);
    }

    /**
     * A hint file that could not be used. Hints only speed up opening: the segment was scanned instead, and no data was
     * lost.
     *
     * @param fileName name of the hint file
     * @param reason why it was rejected
     * @since 0.1
     */
    public record RejectedHint(String fileName, String reason) {
        /** Rejects null components. */
        public RejectedHint {
            Objects.requireNonNull(fileName, "fileName");
            Objects.requireNonNull(reason, "reason");
        }
    }

    /**
     * A segment tail that was truncated because it failed verification and was not known to be durable. It held no
     * write acknowledged under {@link Durability#SYNC}, unless the disk itself corrupted the last group of writes.
     *
     * @param fileName name of the segment
     * @param offset length of the segment after truncation, in bytes
     * @param bytesDropped bytes removed, excluding preallocated zeros
     * @param reason why the valid data ended there
     * @since 0.1
     */
    public record Cut(String fileName, long offset, long bytesDropped, String reason) {
        /** Rejects null components. */
        public Cut {
            Objects.requireNonNull(fileName, "fileName");
            Objects.requireNonNull(reason, "reason");
        }
    }

    /**
     * Returns a human-readable report: a summary line, followed by one line per anomaly.
     *
     * @return lines separated by {@code \n}, without a trailing newline
     */
    public String describe() {
        if (created) {
            return "Created a new store in " + duration.toMillis() + " ms";
        }
        StringBuilder text = new StringBuilder((clean ? "Opened" : "Recovered after a crash") + ": "
                + counted(recordsRecovered, "key") + " in " + counted(segments, "segment") + " (" + source() + ") in "
                + duration.toMillis() + " ms");

        if (segmentsSealed > 0) {
            line(text, "sealed " + counted(segmentsSealed, "segment") + " that the last process left open");
        }
        for (Cut cut : cuts) {
            line(
                    text,
                    "cut " + cut.fileName + " at offset " + cut.offset + ", dropping "
                            + counted(cut.bytesDropped, "byte") + ": " + cut.reason);
        }
        droppedSegments.forEach(name -> line(text, "dropped " + name + ", which follows a cut"));
        if (keydirRejected != null) {
            line(text, "did not use " + keydirRejected);
        }
        hintsRejected.forEach(hint -> line(text, "did not use " + hint.fileName + ": " + hint.reason));
        strayFilesDeleted.forEach(name -> line(text, "deleted stray file " + name));
        return text.toString();
    }

    private String source() {
        return (keydirRestored ? "keydir image, " : "") + segmentsFromHints + " from hints, " + segmentsScanned
                + " scanned, " + counted(bytesScanned, "byte");
    }

    private static void line(StringBuilder text, String line) {
        text.append("\n  ").append(line);
    }

    private static String counted(long count, String noun) {
        return count + " " + noun + (count == 1 ? "" : "s");
    }
}
