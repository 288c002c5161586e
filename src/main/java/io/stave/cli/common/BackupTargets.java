package io.stave.cli.common;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.Repository;
import io.stave.cli.terminal.ExitCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Interprets the address of a backup target: a directory, or {@code s3://BUCKET/PREFIX}. */
public final class BackupTargets {

    private BackupTargets() {}

    /**
     * Returns the directory, or null for S3.
     *
     * @param option names the argument in a usage error
     * @throws BackupException if it is neither
     */
    public static @Nullable Path directory(String option, String address) {
        try {
            if (!address.isBlank() && !address.contains("://")) {
                Path unused = UserPath.of(address);
            }
            return DirectoryTarget.parse(address);
        } catch (IllegalArgumentException e) {
            throw new CommandException(ExitCode.USAGE, option + ": " + e.getMessage());
        }
    }

    /** Returns the directory if it holds a checkpoint or a store rather than backups. */
    public static @Nullable Path asCheckpoint(String option, String address) throws IOException {
        Path directory = directory(option, address);
        // Backups stay usable if a store was created among them by mistake.
        boolean other = directory != null
                && Files.isDirectory(directory)
                && !Files.exists(directory.resolve(Repository.MARKER));
        return other && StorePaths.isStore(Objects.requireNonNull(directory)) ? directory : null;
    }

    /** See {@link Repository#open(Path, boolean)}. */
    public static Repository open(String option, String address, boolean create) throws IOException {
        if (asCheckpoint(option, address) != null) {
            throw new BackupException(
                    Reason.FOREIGN,
                    address + " holds a store or a checkpoint, and no backups; use a dedicated directory."
                            + " 'stave restore' restores a checkpoint");
        }
        Path directory = directory(option, address);
        return directory == null
                ? ServerSupport.require("S3").openRemote(address, create)
                : Repository.open(directory, create);
    }
}
