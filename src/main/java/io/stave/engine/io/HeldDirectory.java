package io.stave.engine.io;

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
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;

/**
 * A directory that stays the same one even if it is moved and another one gets its path.
 *
 * <p>On Linux a path that begins with {@code /proc/self/fd/N} starts from the open directory itself, as {@code openat}
 * does, and works for every call that takes a path. Java does not tell the number N of a channel. So this sets the
 * channel to a certain position and looks for the descriptor that shows it. On other systems names are resolved by the
 * path, and {@link #check} tells whether that still leads to the same directory.
 */
final class HeldDirectory implements Closeable {

    private static final Path DESCRIPTORS = Path.of("/proc/self/fd");
    private static final Path POSITIONS = Path.of("/proc/self/fdinfo");

    /** Does something with a file that is reached by this path now. */
    interface Use<T> {
        T with(Path reached) throws IOException;
    }

    private final Path path;
    private final @Nullable Object key;
    private final @Nullable FileChannel channel;

    /** While a name is in use the descriptor stays open: else another directory might get its number. */
    private final ReentrantReadWriteLock uses = new ReentrantReadWriteLock();

    /** The directory by its descriptor; null if there is none, or none any more. Guarded by the lock. */
    private @Nullable Path descriptor;

    private HeldDirectory(Path path, @Nullable Object key, @Nullable FileChannel channel, @Nullable Path descriptor) {
        this.path = path;
        this.key = key;
        this.channel = channel;
        this.descriptor = descriptor;
    }

    /** Holds the directory open, for a writer. An interrupt would close the channel, so it is kept back (I13). */
    static HeldDirectory hold(Path path) throws IOException {
        boolean interrupted = Thread.interrupted();
        try {
            return open(path);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private static HeldDirectory open(Path path) throws IOException {
        if (!path.getFileSystem().equals(FileSystems.getDefault()) || !Files.isDirectory(DESCRIPTORS)) {
            return byPath(path);
        }
        FileChannel channel = FileChannel.open(path, StandardOpenOption.READ);
        try {
            Object key = ProcessLock.fileKey(path);
            Path descriptor = find(channel, key);
            if (descriptor != null) {
                return new HeldDirectory(path, key, channel, descriptor);
            }
            channel.close();
            return new HeldDirectory(path, key, null, null);
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    /**
     * Resolves names by the path, for a reader. If another store gets the path, the reader notices that by the files.
     */
    static HeldDirectory byPath(Path path) throws IOException {
        return new HeldDirectory(path, ProcessLock.fileKey(path), null, null);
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
            // Some sandboxes show less, and some file systems keep no position of a directory: then the path has to do.
            return null;
        }
        return null;
    }

    private static boolean shows(Path descriptor, long position) throws IOException {
        Path shown = POSITIONS.resolve(descriptor.getFileName());
        return Files.exists(shown)
                && Files.readAllLines(shown).stream().anyMatch(line -> line.matches("pos:\\s*" + position));
    }

    Path path() {
        return path;
    }

    /** Of the directory that was opened; null if this system has no such thing. */
    @Nullable
    Object key() {
        return key;
    }

    /** Does something with the file of this name; what goes wrong names it by the path that everybody knows. */
    <T> T use(String name, Use<T> use) throws IOException {
        uses.readLock().lock();
        try {
            return use.with((descriptor == null ? path : descriptor).resolve(name));
        } catch (IOException e) {
            throw FileErrors.named(name.isEmpty() ? path : path.resolve(name), e);
        } finally {
            uses.readLock().unlock();
        }
    }

    /** What tells the file of this name from all others; null if it is not there, or this system has no such thing. */
    @Nullable
    Object fileKey(String name) throws IOException {
        return use(name, file -> Optional.ofNullable(ProcessLock.fileKey(file))).orElse(null);
    }

    /** To be asked before anything is changed by its name. */
    void check() throws IOException {
        uses.readLock().lock();
        try {
            if (descriptor == null && key != null && !key.equals(ProcessLock.fileKey(path))) {
                throw new LockLostException(path, "the directory was moved, and the path leads elsewhere");
            }
        } finally {
            uses.readLock().unlock();
        }
    }

    @Override
    public void close() throws IOException {
        uses.writeLock().lock();
        try {
            descriptor = null;
            if (channel != null) {
                channel.close();
            }
        } finally {
            uses.writeLock().unlock();
        }
    }
}
