package io.stave.cli.tour;

import java.io.BufferedReader;
import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * In the crash-recovery demo, a writer's report that the store has acknowledged a write. The child process sends one
 * line per report, in a format that cannot be confused with JVM warnings on the same stream or with a line truncated by
 * the kill.
 *
 * @param kind the operation
 * @param file the file's index in the plan
 * @param version the version assigned by the store, or 0 if nothing was written
 * @param checksum of the value that was put, or 0
 */
record Ack(Kind kind, int file, long version, int checksum) {

    enum Kind {
        /** The store is open. */
        READY,
        /** The file was put for the first time. */
        PUT,
        /** The draft was overwritten with the file's real contents. */
        OVERWRITE,
        /** The file was deleted from the store. */
        DELETE,
        /** The source file is no longer readable, so nothing was written. */
        SKIP
    }

    private static final Pattern LINE =
            Pattern.compile("stave-tour (READY|PUT|OVERWRITE|DELETE|SKIP) (\\d{1,9}) (\\d{1,18}) (-?\\d{1,10});");

    /** Formats the report, without a line terminator. */
    String line() {
        return "stave-tour " + kind + " " + file + " " + version + " " + checksum + ";";
    }

    /** Reads the next report, skipping other lines. Returns null at the end of the stream. */
    static @Nullable Ack read(BufferedReader source) throws IOException {
        for (String line = source.readLine(); line != null; line = source.readLine()) {
            Matcher found = LINE.matcher(line);
            if (found.matches()) {
                return new Ack(
                        Kind.valueOf(found.group(1)),
                        Integer.parseInt(found.group(2)),
                        Long.parseLong(found.group(3)),
                        (int) Long.parseLong(found.group(4)));
            }
        }
        return null;
    }
}
