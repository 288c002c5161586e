package io.stave.engine.repair;

import java.util.List;
import java.util.stream.Stream;

/**
 * The part of a repair plan that replaces the MANIFEST.
 *
 * @param reason what is wrong with the old one
 * @param leftovers the segments that move to quarantine and are not listed
 * @param undecided the puts that an unrecorded merge has dropped, for a reason that no file has. They are left absent
 * @param missingSegments the number of segments that are known to have existed, and of which not even a hint is left
 * @param unreadable the leftovers that have lost all their records, unless they never had any
 * @param warnings what the files cannot rule out
 */
public record Rebuild(
        String reason,
        List<Leftover> leftovers,
        List<KeyRecord> undecided,
        int missingSegments,
        List<String> unreadable,
        List<String> warnings) {

    /** The start of a warning, which goes on with file names. */
    public static final String MAY_BE_MERGED =
            "deleted or expired keys are back if a merge had removed these segments, which come from a backup: ";

    /** A warning. */
    public static final String END_FROM_BACKUP =
            "the newest segment comes from a backup, so any writes after that backup are"
                    + " lost: their keys have older values, and deleted ones are back";

    /** Whether the log is known to have lost its end, of which a backup has only an earlier state. */
    public boolean endsAtBackup() {
        return warnings.contains(END_FROM_BACKUP);
    }

    Rebuild withWarning(String warning) {
        List<String> all = Stream.concat(warnings.stream(), Stream.of(warning)).toList();
        return new Rebuild(reason, leftovers, undecided, missingSegments, unreadable, all);
    }

    /** Adds those of these segments that no warning names yet. */
    Rebuild withMissing(List<String> segments) {
        List<String> added = segments.stream()
                .filter(name -> missingSegments == 0 || warnings.stream().noneMatch(known -> known.contains(name)))
                .toList();
        return added.isEmpty()
                ? this
                : new Rebuild(reason, leftovers, undecided, missingSegments + added.size(), unreadable, warnings)
                        .withWarning(missing(added));
    }

    static String missing(List<String> segments) {
        return "segments are missing: " + String.join(", ", segments)
                + ". Records that no other file has are lost, and older or deleted values may be back";
    }

    /** A segment that is not part of the store, and why. */
    public record Leftover(String file, String reason) {}
}
