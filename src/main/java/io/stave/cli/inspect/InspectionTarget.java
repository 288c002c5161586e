package io.stave.cli.inspect;

import io.stave.cli.common.CommandException;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.io.DesktopFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One thing to inspect, as named on the command line: a store, one of its segments, or a standalone file.
 *
 * @param path the store's directory, or the standalone file
 * @param segment the id or file name of a segment of the store; null for all segments
 */
record InspectionTarget(Path path, @Nullable String segment, boolean standalone) {

    /** Description of the parameters after the first. */
    static final String SEGMENTS_DESCRIPTION =
            "Segment ids as 'stave info' shows them, or file names, in STORE. Instead of STORE and"
                    + " SEGMENT you can give any number of files, stores, or directories of such files.";

    private static final Pattern SEGMENT_NAME = Pattern.compile("\\d+|[0-9a-f]{16}(\\.seg|\\.hint)?");

    /**
     * Resolves {@code STORE SEGMENT...} or {@code PATH...}, without duplicates.
     *
     * @param suffix selects the files of a directory that is not a store
     * @throws CommandException if a path does not exist, or is a directory with nothing to inspect
     */
    static List<InspectionTarget> resolve(Path first, List<String> more, String suffix) throws IOException {
        Path store = storeOf(first);
        Set<InspectionTarget> segments = new LinkedHashSet<>();
        List<Path> paths = new ArrayList<>();
        for (String word : more) {
            if (store != null && namesSegment(word, Files.isDirectory(first))) {
                segments.add(new InspectionTarget(store, word, false));
            } else {
                paths.add(path(word));
            }
        }
        if (segments.isEmpty()) {
            paths.add(0, first);
        }
        Set<InspectionTarget> targets = new LinkedHashSet<>(segments);
        for (Path path : paths) {
            targets.addAll(expand(path, suffix));
        }
        return List.copyOf(targets);
    }

    private static @Nullable Path storeOf(Path path) throws IOException {
        if (Files.isDirectory(path)) {
            return StorePaths.isStore(path) ? path : null;
        }
        return Files.isRegularFile(path) && !StorePaths.isStandaloneFile(path) ? StorePaths.directoryOf(path) : null;
    }

    /** After a store's directory, a segment name takes precedence over a file of that name in the current directory. */
    private static boolean namesSegment(String word, boolean afterDirectory) {
        Path path = path(word);
        if (SEGMENT_NAME.matcher(word).matches()) {
            return afterDirectory || !Files.exists(path);
        }
        return afterDirectory && path.getParent() == null && !Files.exists(path);
    }

    private static Path path(String word) {
        try {
            return Path.of(word);
        } catch (InvalidPathException e) {
            throw new CommandException(ExitCode.USAGE, "'" + word + "' is not a valid path: " + e.getReason());
        }
    }

    private static List<InspectionTarget> expand(Path path, String suffix) throws IOException {
        if (StorePaths.isStandaloneFile(path)) {
            return List.of(new InspectionTarget(path, null, true));
        }
        Path store = storeOf(path);
        if (store != null) {
            return List.of(
                    new InspectionTarget(store, store.equals(path) ? null : String.valueOf(path.getFileName()), false));
        }
        if (!Files.isDirectory(path)) {
            String problem = Files.exists(path) ? " is neither a regular file nor a directory" : " does not exist";
            throw new CommandException(ExitCode.USAGE, path + problem);
        }
        try (var files = Files.list(path)) {
            List<InspectionTarget> found = files.filter(file -> file.toString().endsWith(suffix)
                            && Files.isRegularFile(file)
                            && !DesktopFiles.matches(file))
                    .sorted()
                    .map(file -> new InspectionTarget(file, null, true))
                    .toList();
            if (found.isEmpty()) {
                throw new CommandException(ExitCode.USAGE, StorePaths.notAStore(path));
            }
            return found;
        }
    }
}
