package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** How many files this process may open. */
public final class FileHandles {

    private static final Path LIMITS = Path.of("/proc/self/limits");
    private static final Pattern LIMIT = Pattern.compile("Max open files +(\\d{1,18}) ");

    /** What Java asks for on macOS; Linux without {@code /proc} allows as many as a rule. */
    private static final long USUAL = 10_240;

    private FileHandles() {}

    /** {@return the limit, or a usual one where the system does not tell} */
    public static long limit() {
        try {
            Matcher found = LIMIT.matcher(Files.readString(LIMITS));
            return found.find() ? Long.parseLong(found.group(1)) : USUAL;
        } catch (IOException e) {
            return USUAL;
        }
    }
}
