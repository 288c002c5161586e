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
 * @param withoutFile the names of those, and of the ones that only a hint knows
 * @param unreadable the leftovers that have lost all their records, unless they never had any
 * @param endsAtBackup whether the log has lost its end, of which a backup has only an earlier state
 * @param warnings what the files cannot rule out
 */
public record Rebuild(
        String reason,
        List<Leftover> leftovers,
        List<KeyRecord> undecided,
        int missingSegments,
        List<String> withoutFile,
        List<String> unreadable,
        boolean endsAtBackup,
        List<String> warnings) {

    /** The start of a warning, which goes on with file names. */
    public static final String MAY_BE_MERGED =
            "deleted or expired keys are back if a merge had removed these segments, which come from a backup: ";

    private static final String END_FROM_BACKUP =
            "the newest segment comes from a backup, so any writes after that backup are"
                    + " lost: their keys have older values, and deleted ones are back";

    Rebuild endingAtBackup() {
        return new Rebuild(reason, leftovers, undecided, missingSegments, withoutFile, unreadable, true, warnings)
                .withWarning(END_FROM_BACKUP);
    }

    Rebuild withWarning(String warning) {
        List<String> all = Stream.concat(warnings.stream(), Stream.of(warning)).toList();
        return new Rebuild(reason, leftovers, undecided, missingSegments, withoutFile, unreadable, endsAtBackup, all);
    }

    /** Adds those of these segments that are not yet counted. */
    Rebuild withMissing(List<String> segments) {
        List<String> added = segments.stream()
                .filter(name -> missingSegments == 0 || !(withoutFile.contains(name) || unreadable.contains(name)))
                .toList();
        if (added.isEmpty()) {
            return this;
        }
        List<String> all = Stream.concat(withoutFile.stream(), added.stream()).toList();
        int count = missingSegments + added.size();
        return new Rebuild(reason, leftovers, undecided, count, all, unreadable, endsAtBackup, warnings)
                .withWarning(missing(added));
    }

    static String missing(List<String> segments) {
        return "segments are missing: " + String.join(", ", segments)
                + ". Records that no other file has are lost, and older or deleted values may be back";
    }

    /** A segment that is not part of the store, and why. */
    public record Leftover(String file, String reason) {
        static final String NO_RECORDS = "it has no intact records";
    }
}
