package io.stave.engine.io;

import io.stave.engine.lock.LockOrder;
import java.io.Closeable;
import java.io.File;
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
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** The {@link StoreDirectory} implementation for the real file system. */
public final class RealDirectory implements StoreDirectory {

    /** Java cannot open a directory on Windows; {@link WindowsFiles#rename} fsyncs the renamed file instead. */
    private static final boolean CAN_SYNC_DIRECTORY = !WindowsFiles.IS_WINDOWS;

    private static final boolean IS_ROOT = "root".equals(System.getProperty("user.name"));

    /** The attribute that holds a file's device id. */
    private static final String DEVICE = "unix:dev";

    /** The attribute that holds a file's number of hard links. */
    private static final String LINKS = "unix:nlink";

    /** The size and the free space of a file system that reports neither, such as ramfs: 1 PiB. */
    static final long UNLIMITED_BYTES = 1L << 50;

    private final Path path;
    private final PinnedDirectory pinned;
    private final MemoryFile memory;

    /** Null except on Windows. */
    private final @Nullable WindowsFiles windows;

    /** The directory's own channel, for fsync. Null on Windows. */
    private final @Nullable PositionalChannel directoryChannel;

    private final SharedSync namesSync = new SharedSync(this::syncNames);

    /** The most recently acquired lock, which must still be held for any modification. */
    private volatile @Nullable ProcessLock lock;

    /** Whether the file system has ever reported a size. */
    private volatile boolean sized;

    private volatile boolean closed;

    private RealDirectory(Path path, PinnedDirectory held, @Nullable PositionalChannel names) {
        this.path = path;
        this.pinned = held;
        this.directoryChannel = names;
        this.windows = WindowsFiles.IS_WINDOWS ? new WindowsFiles(path) : null;
        this.memory = new MemoryFile(path);
    }

    /**
     * Opens and pins an existing directory. Where the platform allows, operations keep using this directory even if it
     * is moved or a symbolic link in its path changes. The caller must close it.
     *
     * @throws NoSuchFileException if the path does not exist
     * @throws NotDirectoryException if it is not a directory
     * @throws IOException if it cannot be opened
     */
    public static RealDirectory open(Path path) throws IOException {
        checkDirectory(path);
        return open(path, PinnedDirectory.hold(path));
    }

    /** Opens a directory without pinning it. A reader detects a replaced store from its files. */
    static RealDirectory openForReading(Path path) throws IOException {
        checkDirectory(path);
        return open(path, PinnedDirectory.byPath(path));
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

    private static RealDirectory open(Path path, PinnedDirectory held) throws IOException {
        try {
            PositionalChannel names = CAN_SYNC_DIRECTORY
                    ? held.use("", reached -> PositionalChannel.open(path, reached, StandardOpenOption.READ))
                    : null;
            return new RealDirectory(path, held, names);
        } catch (IOException | RuntimeException e) {
            held.close();
            throw e;
        }
    }

    /**
     * Opens a directory, creating it and any missing parents. Its directory entry is durable on return. The caller must
     * close it.
     *
     * @throws FileAlreadyExistsException if the path or a parent exists but is not a directory
     * @throws IOException if it cannot be created, synced or opened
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

    /** Also needed for an existing directory, whose creator may have crashed before syncing the parent. */
    private static void forceParent(Path directory) throws IOException {
        Path parent = directory.getParent();
        if (parent == null || !CAN_SYNC_DIRECTORY || isMounted(directory, parent)) {
            return;
        }
        try (PositionalChannel names = PositionalChannel.open(parent, StandardOpenOption.READ)) {
            names.force(true);
        } catch (AccessDeniedException e) {
            // An unreadable parent cannot be synced. An administrator set it up that way, so it is durable by now.
            return;
        }
    }

    /** A mount point needs no sync of its parent, which may be on a read-only file system that rejects fsync. */
    private static boolean isMounted(Path directory, Path parent) throws IOException {
        try {
            return !Files.getAttribute(directory, DEVICE).equals(Files.getAttribute(parent, DEVICE));
        } catch (IllegalArgumentException | UnsupportedOperationException e) {
            return false; // the platform has no such attribute
        }
    }

    @Override
    public Path path() {
        return path;
    }

    @Override
    public @Nullable String identity() {
        Object key = pinned.key();
        return key == null ? null : key.toString();
    }

    @Override
    public List<String> list() throws IOException {
        ensureOpen();
        return pinned.use("", reached -> {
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
            return new RealWritableFile(name, new NamedFile(pinned, name), channel);
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    private PositionalChannel openToWrite(String name, OpenOption... options) throws IOException {
        return change(name, file -> PositionalChannel.open(path.resolve(name), file, options));
    }

    @Override
    public StoreDirectory subdirectory(String name) throws IOException {
        checkName(name);
        keepLock();
        return create(path.resolve(name));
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
                // Different file system, no hard link support, too many links, or no permission. A copy will either
                // work or report the real error.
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
            // Windows has no file keys, but the JDK can compare two paths.
            return exists(name) && real.exists(name) && Files.isSameFile(path.resolve(name), real.path.resolve(name));
        }
        Object key = fileKey(name);
        return key != null && other instanceof RealDirectory real && key.equals(real.fileKey(name));
    }

    @Override
    public boolean isLinked(String name) {
        try {
            return windows == null && read(name, file -> (Integer) Files.getAttribute(file, LINKS)) > 1;
        } catch (IOException | IllegalArgumentException | UnsupportedOperationException e) {
            return false;
        }
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        checkName(name);
        ensureOpen();
        return RealReadableFile.open(pinned, name);
    }

    @Override
    public ReadableFile openUncached(String name) throws IOException {
        checkName(name);
        ensureOpen();
        return UncachedFile.open(pinned, name);
    }

    @Override
    public void truncate(String name, long length) throws IOException {
        truncate(name, length, true);
    }

    @Override
    public void trim(String name, long length) throws IOException {
        truncate(name, length, false);
    }

    private void truncate(String name, long length, boolean sync) throws IOException {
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
            if (sync) {
                channel.force(false);
            }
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
        namesSync.force();
    }

    private void syncNames() throws IOException {
        if (directoryChannel != null) {
            directoryChannel.force(true);
        }
    }

    @Override
    public @Nullable Closeable tryLock(String name) throws IOException {
        checkName(name);
        ensureOpen();
        ProcessLock taken = ProcessLock.tryLock(pinned, name);
        if (taken != null) {
            lock = taken;
        }
        return taken;
    }

    @Override
    public void keepLock() throws IOException {
        ensureOpen();
        pinned.check();
        ProcessLock taken = lock;
        if (taken != null) {
            taken.renew();
        }
    }

    @Override
    public void confirmLock() throws IOException {
        ProcessLock taken = lock;
        if (taken != null) {
            taken.confirm();
        }
    }

    @Override
    public void awaitEarlierLock() {
        ProcessLock taken = lock;
        if (taken != null) {
            taken.awaitEarlierLease();
        }
    }

    @Override
    public void keepReplacedLockIf(BooleanSupplier isLastHolder) {
        ProcessLock taken = lock;
        if (taken != null) {
            taken.keepReplacedIf(isLastHolder);
        }
    }

    @Override
    public boolean isLocked(String name) throws IOException {
        checkName(name);
        ensureOpen();
        return ProcessLock.isHeld(pinned, name);
    }

    @Override
    public void force(String name) throws IOException {
        try (PositionalChannel file = openToForce(name)) {
            file.force(false);
        } catch (ForceFailedException e) {
            if (!Files.getFileStore(path).isReadOnly()) {
                throw e;
            }
            // Some read-only file systems reject fsync, and have nothing to sync anyway.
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
        long usable = pinned.use("", reached -> reached.toFile().getUsableSpace());
        // 0 can also mean that there is no limit, or an error, which totalBytes reports.
        return usable == 0 && totalBytes() == UNLIMITED_BYTES && !sized ? UNLIMITED_BYTES : usable;
    }

    /** Returns {@code path} if it is a directory, or else its nearest ancestor that is. */
    public static @Nullable Path nearestExisting(Path path) {
        Path at = path.toAbsolutePath();
        while (at != null && !Files.isDirectory(at)) {
            at = at.getParent();
        }
        return at;
    }

    /** Whether a path, which need not exist, is an existing directory or inside it. False if that cannot be told. */
    public static boolean contains(Path directory, Path path) {
        Path existing = nearestExisting(path.toAbsolutePath().normalize());
        try {
            return existing != null && existing.toRealPath().startsWith(directory.toRealPath());
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the usable space on the volume of {@code path}, or 0 if it is unknown. */
    public static long usableBytesAt(Path path) {
        File file = path.toFile();
        return file.getTotalSpace() == 0 && file.isDirectory() ? UNLIMITED_BYTES : file.getUsableSpace();
    }

    @Override
    public long freeBytes() throws IOException {
        ensureOpen();
        long free = IS_ROOT ? pinned.use("", reached -> reached.toFile().getFreeSpace()) : 0;
        return free > 0 ? free : usableBytes();
    }

    @Override
    public long totalBytes() throws IOException {
        ensureOpen();
        // Avoid FileStore, which looks up the mount and fails if /proc does not list it.
        long total = pinned.use("", reached -> reached.toFile().getTotalSpace());
        if (total > 0) {
            sized = true;
            return total;
        }
        // The JDK also returns 0 for an error.
        if (sized || !pinned.use("", Files::isDirectory)) {
            throw new IOException(path + ": the size of its file system is unknown");
        }
        return UNLIMITED_BYTES;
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
        try (pinned) {
            if (directoryChannel != null) {
                directoryChannel.close();
            }
        } finally {
            memory.close();
        }
    }

    private <T> T read(String name, PinnedDirectory.PathOperation<T> use) throws IOException {
        LockOrder.checkIo();
        checkName(name);
        ensureOpen();
        return pinned.use(name, use);
    }

    /** Every modification by name goes through here, which checks that the lock, once acquired, is still held. */
    private <T> T change(String name, PinnedDirectory.PathOperation<T> use) throws IOException {
        LockOrder.checkIo();
        checkName(name);
        keepLock();
        return pinned.use(name, use);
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
