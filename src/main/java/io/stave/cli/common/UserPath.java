package io.stave.cli.common;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/** Parses user-supplied paths, which may not have been expanded by a shell. */
public final class UserPath {

    /** A leading {@code ~} or variable that a shell would have expanded. */
    private static final Pattern UNEXPANDED = Pattern.compile("(~|\\$\\w+|\\$\\{\\w+})(/.*)?");

    /** Every store, server or backup directory contains one of these. */
    private static final List<String> DATA_MARKERS = List.of("MANIFEST", "store", "cluster", "stave-backups");

    /** A path that needs no quotes in any shell. */
    private static final Pattern PLAIN =
            Pattern.compile("[\\p{L}\\p{N}_./:@+" + (File.separatorChar == '\\' ? "\\\\" : "") + "-]+");

    /** The other characters that every shell takes literally within double quotes. */
    private static final Pattern QUOTABLE = Pattern.compile("[\\p{M} #&'()*,;<=>?\\[\\]{|}~]");

    private UserPath() {}

    /**
     * Formats a path for a command that the user may copy, or returns the placeholder if no quoting suits every shell.
     */
    public static String asArgument(Path path, String placeholder) {
        String text = path.toString();
        text = text.isEmpty() ? "." : text.startsWith("-") ? "./" + text : text;
        if (PLAIN.matcher(text).matches()) {
            return text;
        }
        return PLAIN.matcher(QUOTABLE.matcher(text).replaceAll("_")).matches() ? '"' + text + '"' : placeholder;
    }

    /**
     * Parses a path. Rejects an unexpanded {@code ~/data} unless it exists, since the data would otherwise end up in a
     * directory literally named {@code ~}.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static Path of(String text) {
        Path path;
        try {
            path = Path.of(text.isEmpty() ? "." : text); // the same directory, but printable in messages
        } catch (InvalidPathException e) {
            throw new IllegalArgumentException(
                    "'" + text + "' is not a valid file name"
                            + (text.chars().allMatch(character -> character < 128)
                                    ? ": " + e.getReason()
                                    : " in this locale: use a UTF-8 locale, for example LC_ALL=C.UTF-8"),
                    e);
        }
        if (text.isEmpty() && DATA_MARKERS.stream().noneMatch(name -> Files.exists(path.resolve(name)))) {
            throw new IllegalArgumentException("the path is empty; use '.' for the current directory");
        }
        if (UNEXPANDED.matcher(text).matches() && !Files.exists(path)) {
            throw new IllegalArgumentException(
                    "'" + text + "' starts with an unexpanded ~ or variable: use the full path");
        }
        return path;
    }
}
