package io.stave.engine.io;

import java.nio.file.Path;
import java.util.Set;

/** Recognizes the files that macOS and Windows add to a directory or volume. They do not count as its content. */
public final class DesktopFiles {

    private static final Set<String> NAMES = Set.of(
            ".DS_Store",
            ".localized",
            ".fseventsd",
            ".Spotlight-V100",
            ".TemporaryItems",
            ".Trashes",
            "desktop.ini",
            "Thumbs.db");

    /** Starts the name of a file that holds another's attributes, on a file system that cannot store them. */
    private static final String APPLE_DOUBLE = "._";

    private DesktopFiles() {}

    /** Whether the last name of a path is that of such a file. */
    public static boolean matches(Path file) {
        return matches(String.valueOf(file.getFileName()));
    }

    public static boolean matches(String name) {
        return NAMES.contains(name) || name.startsWith(APPLE_DOUBLE);
    }
}
