package io.stave.engine.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.File;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/**
 * Implements the contract of {@link StoreDirectory} for one directory under Windows' rules: an open file cannot be
 * replaced, a mapped file cannot be truncated, a deleted file may keep its name until its last handle is closed, and a
 * directory cannot be fsynced.
 */
final class WindowsFiles {

    static final boolean IS_WINDOWS = File.separatorChar == '\\';

    private static final String DELETED = "deleted-";
    private static final String MEMORY = "memory-";
    private static final String SUFFIX = ".tmp";

    private final Mutex lock = new Mutex(LockRank.FILE);
    private final Path directory;

    /** Files that were renamed aside and could not be deleted yet. */
    @GuardedBy("lock")
    private final Set<Path> pending = new HashSet<>();

    /** Whether {@link #pending} includes the files that earlier processes left. */
    @GuardedBy("lock")
    private boolean scanned;

    WindowsFiles(Path directory) {
        this.directory = directory;
    }

    /** Whether the name is that of a file that would already be unlinked on other systems. */
    static boolean isHidden(String name) {
        return (name.startsWith(DELETED) || name.startsWith(MEMORY)) && name.endsWith(SUFFIX);
    }

    /** The option that prevents deleting or renaming an open file; empty without the module jdk.unsupported. */
    static Optional<OpenOption> denyDelete() {
        try {
            Class<?> options = Class.forName("com.sun.nio.file.ExtendedOpenOption");
            return Optional.of((OpenOption) options.getField("NOSHARE_DELETE").get(null));
        } catch (ReflectiveOperationException e) {
            return Optional.empty();
        }
    }

    /**
     * Renames a file and then fsyncs it, which commits the rename to the NTFS journal. The file is opened first, so
     * that a sharing violation can only occur while nothing has changed. Returns the target.
     */
    static Path rename(Path source, Path target) throws IOException {
        PositionalChannel file;
        try {
            file = PositionalChannel.open(source, StandardOpenOption.WRITE);
        } catch (FileSystemException e) {
            throw classify(e, source, source);
        }
        try (file) {
            move(source, target, target);
            file.force(true);
        }
        return target;
    }

    /** Frees the name at once by renaming the file aside, and deletes the file as soon as Windows allows it. */
    boolean delete(Path file) throws IOException {
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            return Files.deleteIfExists(file);
        }
        Path aside = file.resolveSibling(DELETED + UUID.randomUUID() + SUFFIX);
        try {
            FileInUseException.retry(() -> move(file, aside, file));
        } catch (NoSuchFileException e) {
            return false;
        }
        lock.lock();
        try {
            pending.add(aside);
            scanned = scanned || findLeftovers();
            deletePending();
        } finally {
            lock.unlock();
        }
        return true;
    }

    /** Deletes the files that are no longer mapped. The next writer takes over the rest. */
    void deletePending() {
        lock.lock();
        try {
            pending.removeIf(WindowsFiles::tryDelete);
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private boolean findLeftovers() {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, DELETED + "*" + SUFFIX)) {
            files.forEach(pending::add);
            return true;
        } catch (IOException | DirectoryIteratorException e) {
            return false; // the next delete scans again
        }
    }

    private static boolean tryDelete(Path file) {
        try {
            Files.deleteIfExists(file);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    static void move(Path source, Path target, Path reported) throws IOException {
        try {
            Files.move(source, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } catch (FileSystemException e) {
            throw classify(e, source, reported);
        }
    }

    /**
     * Java exposes no error code, and the text of a sharing violation is localized. So any unspecific refusal counts as
     * one, provided that the source still has its name, which proves that nothing was renamed.
     */
    private static IOException classify(FileSystemException failure, Path source, Path reported) {
        boolean refused = failure instanceof AccessDeniedException || failure.getClass() == FileSystemException.class;
        if (!refused || NoSpaceException.isNoSpace(failure.getReason()) || !Files.exists(source)) {
            return failure;
        }
        return inUse(reported, failure);
    }

    static FileInUseException inUse(Path file, IOException cause) {
        String reason = cause instanceof AccessDeniedException ? "access denied" : FileErrors.reasonOf(cause);
        FileInUseException inUse = new FileInUseException(file.toString(), reason);
        inUse.initCause(cause);
        return inUse;
    }
}
