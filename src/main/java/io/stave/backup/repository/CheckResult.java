package io.stave.backup.repository;

import io.stave.CorruptionException;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;

/**
 * The result of checking one file.
 *
 * @param problem continues a sentence that begins with the file's name; empty if the file is intact
 */
public record CheckResult(String problem, boolean refersToBlobs) {

    static final CheckResult INTACT = new CheckResult("", false);

    /** The target cannot return the bytes that were uploaded. */
    static final CheckResult LOST = new CheckResult("is damaged or missing", false);

    public static CheckResult of(Check check, ReadableFile file) throws IOException {
        boolean empty = file.length() == 0; // the scan may close it
        try {
            return new CheckResult("", check.scan().run(file));
        } catch (CorruptionException e) {
            return new CheckResult(
                    empty
                            ? "is missing or empty"
                            : "is damaged at offset " + e.offset() + " (expected " + e.expected() + ", found "
                                    + e.actual() + ")",
                    false);
        }
    }

    boolean isIntact() {
        return problem.isEmpty();
    }
}
