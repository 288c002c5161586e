package io.stave.engine.io;

import io.stave.engine.lock.Interrupts;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A handle that keeps referring to the same directory even if it is moved and its path is reused.
 *
 * <p>On Linux, paths under {@code /proc/self/fd/N} resolve from the open directory, like {@code openat}, and work with
 * every path-based API. Java does not expose a channel's descriptor number, so this class seeks the channel to a random
 * position and finds the descriptor that reports it. Other systems resolve names by path, and {@link #check} detects a
 * replaced directory.
 */
final class PinnedDirectory implements Closeable {

    private static final Path DESCRIPTORS = Path.of("/proc/self/fd");
    private static final Path POSITIONS = Path.of("/proc/self/fdinfo");

    private static final long CLOSE_POLL_NANOS = 100_000;

    /** An operation on a resolved path. */
    interface PathOperation<T> {
        T with(Path reached) throws IOException;
    }

    private final Path path;
    private final @Nullable Object key;
    private final @Nullable FileChannel channel;

    /**
     * The running operations. They keep the descriptor open, since another directory could otherwise reuse its number.
     * Not a read lock, which stays held if the heap runs out while it is taken (I22).
     */
    private final AtomicInteger uses = new AtomicInteger();

    /** The directory's /proc/self/fd path, or null if unavailable or closed. */
    private volatile @Nullable Path descriptor;

    private volatile boolean closing;

    private PinnedDirectory(Path path, @Nullable Object key, @Nullable FileChannel channel, @Nullable Path descriptor) {
        this.path = path;
        this.key = key;
        this.channel = channel;
        this.descriptor = descriptor;
    }

    /** Pins the directory, for a writer. Defers a pending interrupt, which would close the channel (I13). */
    static PinnedDirectory hold(Path path) throws IOException {
        return Interrupts.deferDuring(() -> open(path));
    }

    private static PinnedDirectory open(Path path) throws IOException {
        if (!path.getFileSystem().equals(FileSystems.getDefault()) || !Files.isDirectory(DESCRIPTORS)) {
            return byPath(path);
        }
        FileChannel channel = FileChannel.open(path, StandardOpenOption.READ);
        try {
            Object key = ProcessLock.fileKey(path);
            Path descriptor = find(channel, key);
            if (descriptor != null) {
                return new PinnedDirectory(path, key, channel, descriptor);
            }
            channel.close();
            return new PinnedDirectory(path, key, null, null);
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    /** Resolves names by path, for a reader. A reader detects a replaced store from its files. */
    static PinnedDirectory byPath(Path path) throws IOException {
        return new PinnedDirectory(path, ProcessLock.fileKey(path), null, null);
    }

    private static @Nullable Path find(FileChannel channel, @Nullable Object key) {
        try {
            long mark = ThreadLocalRandom.current().nextLong(1, Integer.MAX_VALUE);
            channel.position(mark);
            try (DirectoryStream<Path> all = Files.newDirectoryStream(DESCRIPTORS)) {
                for (Path one : all) {
                    if (key != null && key.equals(ProcessLock.fileKey(one)) && shows(one, mark)) {
                        return key.equals(ProcessLock.fileKey(one.resolve("."))) ? one : null;
                    }
                }
            }
        } catch (IOException | RuntimeException e) {
            // Some sandboxes hide these files, and some file systems keep no directory position. Fall back to the path.
            return null;
        }
        return null;
    }

    private static boolean shows(Path descriptor, long position) throws IOException {
        Path info = POSITIONS.resolve(descriptor.getFileName());
        return Files.exists(info) && Files.readAllLines(info).contains("pos:\t" + position);
    }

    Path path() {
        return path;
    }

    /** The directory's file key, or null if the platform has none. */
    @Nullable
    Object key() {
        return key;
    }

    /** Runs an operation on the named file. Errors report the user-visible path. */
    <T> T use(String name, PathOperation<T> use) throws IOException {
        int counted = closing ? 0 : 1; // so that later operations cannot starve the close
        uses.addAndGet(counted);
        try {
            Path pinned = descriptor;
            return use.with((pinned == null ? path : pinned).resolve(name));
        } catch (IOException e) {
            throw FileErrors.named(name.isEmpty() ? path : path.resolve(name), e);
        } finally {
            uses.addAndGet(-counted);
        }
    }

    /** The file key of the named file, or null if the file is missing or the platform has no keys. */
    @Nullable
    Object fileKey(String name) throws IOException {
        return use(name, file -> Optional.ofNullable(ProcessLock.fileKey(file))).orElse(null);
    }

    /** Throws if the path now leads to another directory. Must be called before any modification by name. */
    void check() throws IOException {

        if (descriptor == null && key != null && !key.equals(ProcessLock.fileKey(path))) {
            throw new LockLostException(path, "the directory was moved, and its path no longer refers to it");
        }
    }

    @Override
    public void close() throws IOException {
        descriptor = null;
        closing = true;
        while (uses.get() > 0) {
            Interrupts.sleepThrough(CLOSE_POLL_NANOS);
        }
        if (channel != null) {
            channel.close();
        }
    }
}
