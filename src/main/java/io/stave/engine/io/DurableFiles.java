package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Crash-safe operations on files that belong to no store, such as a server's tokens, node state and backups. The
 * counterpart of {@link StoreDirectory} for arbitrary paths: each operation is durable when it returns.
 *
 * <p>Windows cannot fsync a directory. There a change of names is durable with the next fsync of a file on the same
 * volume, which commits the NTFS journal; renaming a file includes such an fsync.
 */
public final class DurableFiles {

    private DurableFiles() {}

    /** Fsyncs a file's content and attributes, or a directory's entries. The name of the path itself is not covered. */
    public static void sync(Path path) throws IOException {
        if (WindowsFiles.IS_WINDOWS && Files.isDirectory(path)) {
            return;
        }
        // On Windows the JDK silently skips the fsync of a file that is open for reading only.
        StandardOpenOption access = WindowsFiles.IS_WINDOWS ? StandardOpenOption.WRITE : StandardOpenOption.READ;
        try (PositionalChannel channel = PositionalChannel.open(path, access)) {
            channel.force(true);
        }
    }

    /**
     * Fsyncs a file or directory and then renames it atomically, replacing a file at the target. The files inside a
     * directory are not fsynced.
     *
     * @throws FileInUseException on Windows, if another program keeps the source or the target open for seconds
     */
    public static void rename(Path source, Path target) throws IOException {
        sync(source);
        if (!WindowsFiles.IS_WINDOWS) {
            Files.move(source, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } else if (Files.isDirectory(source)) {
            FileInUseException.retry(() -> WindowsFiles.move(source, target, source));
        } else {
            FileInUseException.retry(() -> WindowsFiles.rename(source, target));
        }
        sync(parent(target));
        if (!parent(source).equals(parent(target))) {
            sync(parent(source));
        }
    }

    /** Creates or replaces a text file. A crash leaves either the old or the new content. */
    public static void write(Path file, String text) throws IOException {
        rename(Files.writeString(file.resolveSibling(file.getFileName() + ".new"), text), file);
    }

    /** Deletes a file or an empty directory. */
    public static void delete(Path path) throws IOException {
        Files.delete(path);
        sync(parent(path));
    }

    /** Creates a directory and its missing ancestors, and returns it. */
    public static Path createDirectories(Path directory, FileAttribute<?>... attributes) throws IOException {
        List<Path> missing = new ArrayList<>();
        for (Path at = directory.toAbsolutePath(); at != null && !Files.exists(at); at = at.getParent()) {
            missing.add(at);
        }
        Files.createDirectories(directory, attributes);
        for (Path created : missing) {
            try {
                sync(parent(created));
            } catch (AccessDeniedException e) {
                // A parent that is writable but not readable cannot be opened for an fsync.
            }
        }
        return directory;
    }

    private static Path parent(Path path) {
        return Objects.requireNonNull(path.toAbsolutePath().getParent(), "a root directory has no parent");
    }
}
