package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A directory of the real file system. */
public final class RealDirectory implements StoreDirectory {

    /** Java cannot open a directory on Windows; {@link WindowsFiles#rename} fsyncs the renamed file instead. */
    private static final boolean NAMES_CAN_BE_FORCED = !WindowsFiles.IS_WINDOWS;

    private static final boolean IS_ROOT = "root".equals(System.getProperty("user.name"));

    /** The number of the file system that a file is on. */
    private static final String DEVICE = "unix:dev";

    private final Path path;
    private final HeldDirectory held;
    private final MemoryFile memory;

    /** Null on other systems. */
    private final @Nullable WindowsFiles windows;

    /** Of the directory itself, to force it; null on Windows. */
    private final @Nullable PositionalChannel names;

    /** The lock that was taken last; without it nothing in the directory may be changed. */
    private volatile @Nullable ProcessLock lock;

    private volatile boolean closed;

    private RealDirectory(Path path, HeldDirectory held, @Nullable PositionalChannel names) {
        this.path = path;
        this.held = held;
        this.names = names;
        this.windows = WindowsFiles.IS_WINDOWS ? new WindowsFiles(path) : null;
        this.memory = new MemoryFile(path);
    }

    /**
     * Opens a directory that is there, and stays with it: when it is moved, or a symbolic link on the way to it is
     * switched, the files are still those of this directory, as far as the system allows.
     *
     * @param path the directory
     * @return the directory; the caller closes it
     * @throws NoSuchFileException if there is nothing of that name
     * @throws NotDirectoryException if it is something else
     * @throws IOException if it cannot be opened
     */
    public static RealDirectory open(Path path) throws IOException {
        checkDirectory(path);
        return open(path, HeldDirectory.hold(path));
    }

    /**
     * Opens a directory by its path, for a reader. If another store gets the path, the reader notices that by the
     * files.
     */
    static RealDirectory openForReading(Path path) throws IOException {
        checkDirectory(path);
        return open(path, HeldDirectory.byPath(path));
    }

    private static void checkDirectory(Path path) throws IOException {
        try {
            if (!Files.readAttributes(path, BasicFileAttributes.class).isDirectory()) {
                throw new NotDirectoryException(path.toString());
            }
        } catch (IOException e) {
            throw FileErrors.named(path, e);
        }
    }

    private static RealDirectory open(Path path, HeldDirectory held) throws IOException {
        try {
            PositionalChannel names = NAMES_CAN_BE_FORCED
                    ? held.use("", reached -> PositionalChannel.open(path, reached, StandardOpenOption.READ))
                    : null;
            return new RealDirectory(path, held, names);
        } catch (IOException | RuntimeException e) {
            held.close();
            throw e;
        }
    }

    /**
     * Opens a directory, creating it and its parents where they are missing. When this returns the name of the
     * directory is durable.
     *
     * @param path the directory
     * @return the directory; the caller closes it
     * @throws FileAlreadyExistsException if the path or one of its parents is there and is no directory
     * @throws IOException if it cannot be created, forced or opened
     */
    public static RealDirectory create(Path path) throws IOException {
        Deque<Path> missing = new ArrayDeque<>();
        for (Path at = path.toAbsolutePath(); at != null && !Files.isDirectory(at); at = at.getParent()) {
            missing.push(at);
        }
        if (missing.isEmpty()) {
            forceParent(path.toAbsolutePath());
        }
        for (Path directory : missing) {
            try {
                Files.createDirectory(directory);
            } catch (FileAlreadyExistsException e) {
                if (!Files.isDirectory(directory)) {
                    throw new FileAlreadyExistsException(directory.toString(), null, "not a directory");
                }
            } catch (IOException e) {
                throw FileErrors.named(directory, e);
            }
            forceParent(directory);
        }
        return open(path);
    }

    /**
     * Also for a directory that existed already: the process that created it may have died before it forced the name.
     */
    private static void forceParent(Path directory) throws IOException {
        Path parent = directory.getParent();
        if (parent == null || !NAMES_CAN_BE_FORCED || isMounted(directory, parent)) {
            return;
        }
        try (PositionalChannel names = PositionalChannel.open(parent, StandardOpenOption.READ)) {
            names.force(true);
        } catch (AccessDeniedException e) {
            // Entries may be created there, but it may not be read and so not forced. It was made so by an
            // administrator,
            // and is durable by now.
            return;
        }
    }

    /**
     * The name of a mounted volume is not in the parent, which may be a file system that is read-only and cannot be
     * forced.
     */
    private static boolean isMounted(Path directory, Path parent) throws IOException {
        try {
            return !Files.getAttribute(directory, DEVICE).equals(Files.getAttribute(parent, DEVICE));
        } catch (IllegalArgumentException | UnsupportedOperationException e) {
            return false; // this system has other names for it
        }
    }

    @Override
    public Path path() {
        return path;
    }

    @Override
    public @Nullable String identity() {
        Object key = held.key();
        return key == null ? null : key.toString();
    }

    @Override
    public List<String> list() throws IOException {
        ensureOpen();
        return held.use("", reached -> {
            List<String> found = new ArrayList<>();
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(reached)) {
                for (Path entry : entries) {
                    found.add(String.valueOf(entry.getFileName()));
                }
            } catch (DirectoryIteratorException e) {
                throw Objects.requireNonNull(e.getCause());
            }
            if (windows != null) {
                found.removeIf(WindowsFiles::isHidden);
            }
            Collections.sort(found);
            return found;
        });
    }

    @Override
    public boolean exists(String name) throws IOException {
        try {
            read(name, file -> Files.readAttributes(file, BasicFileAttributes.class));
            return true;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    @Override
    public WritableFile create(String name) throws IOException {
        return writable(name, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    }

    @Override
    public WritableFile reopen(String name) throws IOException {
        return writable(name, StandardOpenOption.WRITE);
    }

    private WritableFile writable(String name, OpenOption... options) throws IOException {
        PositionalChannel channel = openToWrite(name, options);
        try {
            return new RealWritableFile(name, new NamedFile(held, name), channel);
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    private PositionalChannel openToWrite(String name, OpenOption... options) throws IOException {
        return change(name, file -> PositionalChannel.open(path.resolve(name), file, options));
    }

    @Override
    public boolean link(StoreDirectory source, String name) throws IOException {
        return change(name, target -> {
            if (!(source instanceof RealDirectory real)) {
                return false;
            }
            try {
                return real.read(name, existing -> {
                    Files.createLink(target, existing);
                    return true;
                });
            } catch (FileAlreadyExistsException | NoSuchFileException e) {
                throw e;
            } catch (UnsupportedOperationException | FileSystemException e) {
                // Another file system, one without links, too many of them, or no right to make any: a copy will do, or
                // will say what is wrong.
                return false;
            }
        });
    }

    private @Nullable Object fileKey(String name) throws IOException {
        return read(name, file -> Optional.ofNullable(ProcessLock.fileKey(file)))
                .orElse(null);
    }

    @Override
    public boolean shares(StoreDirectory other, String name) throws IOException {
        if (windows != null && other instanceof RealDirectory real) {
            // Files have no key there, but the JDK can compare two of them.
            return exists(name) && real.exists(name) && Files.isSameFile(path.resolve(name), real.path.resolve(name));
        }
        Object key = fileKey(name);
        return key != null && other instanceof RealDirectory real && key.equals(real.fileKey(name));
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        checkName(name);
        ensureOpen();
        return RealReadableFile.open(held, name);
    }

    @Override
    public void truncate(String name, long length) throws IOException {
        try (PositionalChannel channel = openToWrite(name, StandardOpenOption.WRITE)) {
            long present = channel.length();
            if (length > present) {
                throw new IOException(
                        path.resolve(name) + ": is " + present + " bytes long, cannot be truncated to " + length);
            }
            try {
                channel.truncate(length);
            } catch (IOException e) {
                throw windows != null && channel.length() == present ? WindowsFiles.inUse(path.resolve(name), e) : e;
            }
            channel.force(false);
        }
    }

    @Override
    public void rename(String from, String to) throws IOException {
        checkName(to);
        change(from, source -> {
            Path target = source.resolveSibling(to);
            return windows != null
                    ? WindowsFiles.rename(source, target)
                    : Files.move(source, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        });
    }

    @Override
    public boolean delete(String name) throws IOException {
        return change(name, file -> windows != null ? windows.delete(file) : Files.deleteIfExists(file));
    }

    @Override
    public void forceNames() throws IOException {
        ensureOpen();
        if (names != null) {
            names.force(true);
        }
    }

    @Override
    public @Nullable Closeable tryLock(String name) throws IOException {
        checkName(name);
        ensureOpen();
        ProcessLock taken = ProcessLock.tryLock(held, name);
        if (taken != null) {
            lock = taken;
        }
        return taken;
    }

    @Override
    public void keepLock() throws IOException {
        ensureOpen();
        held.check();
        ProcessLock taken = lock;
        if (taken != null) {
            taken.keep();
        }
    }

    @Override
    public boolean isLocked(String name) throws IOException {
        checkName(name);
        ensureOpen();
        return ProcessLock.isHeld(held, name);
    }

    @Override
    public void force(String name) throws IOException {
        try (PositionalChannel file = openToForce(name)) {
            file.force(false);
        } catch (ForceFailedException e) {
            if (!Files.getFileStore(path).isReadOnly()) {
                throw e;
            }
            // Some file systems that cannot be written know no force; there is nothing to be forced either.
        }
    }

    /** On Windows the JDK silently skips the fsync of a file that is open for reading only. */
    private PositionalChannel openToForce(String name) throws IOException {
        OpenOption access = windows != null ? StandardOpenOption.WRITE : StandardOpenOption.READ;
        try {
            return read(name, reached -> PositionalChannel.open(path.resolve(name), reached, access));
        } catch (FileSystemException e) {
            throw windows == null || e instanceof NoSuchFileException
                    ? e
                    : new ForceFailedException(path.resolve(name).toString(), e);
        }
    }

    @Override
    public long usableBytes() throws IOException {
        ensureOpen();
        long usable = held.use("", reached -> reached.toFile().getUsableSpace());
        if (usable == 0) {
            totalBytes(); // 0 also stands for a failure
        }
        return usable;
    }

    @Override
    public long freeBytes() throws IOException {
        ensureOpen();
        return IS_ROOT ? held.use("", reached -> reached.toFile().getFreeSpace()) : usableBytes();
    }

    @Override
    public long totalBytes() throws IOException {
        ensureOpen();
        // Not through FileStore, which wants to know the mount and fails where /proc does not show it.
        long total = held.use("", reached -> reached.toFile().getTotalSpace());
        if (total == 0) {
            throw new IOException(path + ": the size of its file system is unknown");
        }
        return total;
    }

    @Override
    public Mapping allocate(long bytes) {
        try {
            ensureOpen();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return memory.allocate(bytes);
    }

    @Override
    public void close() throws IOException {
        closed = true;
        if (windows != null) {
            windows.deletePending();
        }
        try (held) {
            if (names != null) {
                names.close();
            }
        } finally {
            memory.close();
        }
    }

    private <T> T read(String name, HeldDirectory.Use<T> use) throws IOException {
        checkName(name);
        ensureOpen();
        return held.use(name, use);
    }

    /**
     * Everything that changes the directory, or a file by its name, comes by here: not without the lock, once it was
     * taken.
     */
    private <T> T change(String name, HeldDirectory.Use<T> use) throws IOException {
        checkName(name);
        keepLock();
        return held.use(name, use);
    }

    private void ensureOpen() throws IOException {
        if (closed) {
            throw new IOException(path + ": the directory was closed");
        }
    }

    private static void checkName(String name) {
        if (name.isEmpty()
                || name.equals(".")
                || name.equals("..")
                || name.indexOf('/') >= 0
                || name.indexOf('\\') >= 0) {
            throw new IllegalArgumentException("not a plain file name: '" + name + "'");
        }
    }
}
