package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.backup.PrivateDirectory;
import io.stave.server.backup.Restoration;
import io.stave.server.cluster.node.NodeDirectory;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The directory of a server, before that starts in it. */
final class DataDirectory {

    /** What a server keeps there that only its user may read, also where others may enter the directory itself. */
    private static final List<String> PRIVATE = List.of("store", "checkpoint");

    private DataDirectory() {}

    /** Makes the directory of a server, if it is not there. */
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
                    "this user may not make the directory " + data.toAbsolutePath()
                            + ": name another place with --data, such as --data ~/stave-data");
        }
    }

    /**
     * Makes what a server needs that is to start there.
     *
     * @param joins whether it is to get its data from a cluster
     * @return whether it will have a new store, with nothing in it
     */
    static boolean prepare(Path data, boolean joins) throws IOException {
        create(data);
        if (joins
                || NodeDirectory.isNode(data)
                || Restoration.isIncomplete(data)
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
     * Looks whether the backups of a server would lie in its own directory.
     *
     * @param target where they go
     * @return what to warn of; empty if they lie elsewhere
     * @throws CommandException if none would ever be complete there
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
                    named + " would lie among the server's own files, in " + data
                            + ": name another directory, best on another disk");
        }
        return backups.startsWith(own)
                ? Optional.of(named + " are lost if the directory of the server is, in which they lie: name another"
                        + " one, best on another disk")
                : Optional.empty();
    }

    /** Follows links, also if the directory itself is not there yet. */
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
            return files.findAny().isEmpty();
        }
    }

    /**
     * Takes back what {@link #prepare} has made for a server that did not start: an empty store looks like a lost one.
     */
    static void giveUp(Path data) throws IOException {
        for (String name : PRIVATE) {
            try {
                boolean unused = Files.deleteIfExists(data.resolve(name));
            } catch (DirectoryNotEmptyException e) {
                // It had data before, or has got some by now.
            }
        }
    }
}
