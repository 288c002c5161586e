package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The process's limit on open file descriptors. */
public final class FileHandles {

    private static final Path LIMITS = Path.of("/proc/self/limits");
    private static final Pattern LIMIT = Pattern.compile("Max open files +(\\d{1,18}) ");

    /** The limit that the JVM sets on macOS. Linux without {@code /proc} usually allows at least as many. */
    private static final long DEFAULT_LIMIT = 10_240;

    private FileHandles() {}

    /** Returns the limit, or a typical value if it cannot be determined. */
    public static long limit() {
        try {
            Matcher found = LIMIT.matcher(Files.readString(LIMITS));
            return found.find() ? Long.parseLong(found.group(1)) : DEFAULT_LIMIT;
        } catch (IOException e) {
            return DEFAULT_LIMIT;
        }
    }
}
