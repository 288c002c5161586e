package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.io.DesktopFiles;
import io.stave.engine.io.PrivateDirectory;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.cluster.node.NodeDirectory;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Prepares and validates a server's directory before the server starts. */
final class DataDirectory {

    /** The subdirectories that only the server's user may read, even if the parent is open to others. */
    private static final List<String> PRIVATE = List.of("store", "checkpoint");

    private DataDirectory() {}

    /** Creates the directory if it does not exist. */
    static void create(Path data) throws IOException {
        boolean isThere = Files.exists(data);
        try {
            var unused = PrivateDirectory.create(data);
        } catch (AccessDeniedException e) {
            if (isThere) {
                throw e;
            }
            throw new CommandException(
                    ExitCode.FAILED,
                    "this user may not create the directory " + data.toAbsolutePath()
                            + ": choose another location with --data, such as --data ~/stave-data");
        }
    }

    /**
     * Creates the directories that a server needs to start.
     *
     * @param joins whether the server will get its data from a cluster
     * @return whether it will start with a new, empty store
     */
    static boolean prepare(Path data, boolean joins) throws IOException {
        if (!Files.exists(data.resolve(PRIVATE.get(0))) && !NodeDirectory.isNode(data)) {
            StorePaths.checkNotForeign(data);
        }
        create(data);
        if (joins
                || NodeDirectory.isNode(data)
                || BackupRestorer.isIncomplete(data)
                || Files.exists(data.resolve("MANIFEST"))) {
            return false;
        }
        boolean isNew = isEmpty(data.resolve(PRIVATE.get(0)));
        for (String name : PRIVATE) {
            var unused = PrivateDirectory.create(data.resolve(name));
        }
        return isNew;
    }

    /**
     * Checks whether a backup target is inside the server's directory.
     *
     * @param target the backup target
     * @return a warning, or empty if the target is elsewhere
     * @throws CommandException if a backup could never complete there
     */
    static Optional<String> checkBackups(Path data, String target) throws IOException {
        if (target.isBlank() || target.contains("://")) {
            return Optional.empty();
        }
        Path own = real(data);
        Path backups = real(Path.of(target));
        String named = "the backups in " + target;
        if (backups.equals(own) || backups.startsWith(own.resolve(PRIVATE.get(1)))) {
            throw new CommandException(
                    ExitCode.USAGE,
                    named + " would be among the server's own files in " + data
                            + ": choose another directory, preferably on another disk");
        }
        return backups.startsWith(own)
                ? Optional.of(
                        named
                                + " are inside the server's directory and would be lost with it: choose another one, preferably on another disk")
                : Optional.empty();
    }

    /** Resolves symbolic links, even if the directory does not exist yet. */
    private static Path real(Path directory) throws IOException {
        Path whole = directory.toAbsolutePath().normalize();
        Path parent = whole.getParent();
        return Files.exists(whole) || parent == null
                ? whole.toRealPath()
                : real(parent).resolve(whole.getFileName());
    }

    private static boolean isEmpty(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return true;
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.allMatch(DesktopFiles::matches);
        }
    }

    /** Undoes {@link #prepare} after a failed start, because an empty store would look like lost data. */
    static void removeIfEmpty(Path data) throws IOException {
        for (String name : PRIVATE) {
            try {
                boolean unused = Files.deleteIfExists(data.resolve(name));
            } catch (DirectoryNotEmptyException e) {
                // It contains data, old or new.
            }
        }
    }
}
