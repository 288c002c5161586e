package io.stave.engine.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.io.MemorySlab.Layout;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Allocates off-heap memory as private mappings of a file that is never written.
 *
 * <p>Direct buffers are capped at the heap size by default, but private mappings are not. Writes to them are
 * copy-on-write and never reach the file, so all allocations can map the same region of one sparse, unlinked file that
 * disappears with the process.
 *
 * <p>A page stays backed by the file until it is first written. If the file system fails, touching such a page faults
 * in an arbitrary thread (seen on XFS after a forced shutdown, but not on ext4). Every page is therefore touched at
 * allocation, after which the memory does not depend on any disk. Callers use all of it anyway.
 *
 * <p>On tmpfs, even reading a hole allocates a page, and raises SIGBUS if the file system is full. So tmpfs is a last
 * resort, and there the file is zero-filled before it is mapped, which turns a later fault into an exception now.
 */
final class MemoryFile implements Closeable {

    private static final String PREFIX = "memory-";
    private static final String SUFFIX = ".tmp";
    private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs", "devtmpfs", "hugetlbfs");

    /** Small, because the JDK caches a native buffer of this size for each thread that writes. */
    private static final int FILL_STEP = 16 * 1024;

    private static final AtomicLong NEXT = new AtomicLong();

    private final Mutex lock = new Mutex(LockRank.MEMORY);
    private final MemoryPool pool = new MemoryPool();
    private final List<Path> directories;

    /** The store directory, where any leftover file must be ours. Null if it is not a candidate. */
    private final @Nullable Path own;

    /** The open backing file. */
    @GuardedBy("lock")
    private @Nullable FileChannel channel;

    /** Written under the lock, and read without it for messages. */
    private volatile Path file;

    @GuardedBy("lock")
    private boolean filled;

    @GuardedBy("lock")
    private long length;

    /** Tries the store directory first, since it has space and is on a disk. */
    MemoryFile(Path storeDirectory) {
        this(Stream.concat(Stream.of(storeDirectory), fallbackDirectories()).toList(), storeDirectory);
    }

    /** Tries the directories in the given order. */
    MemoryFile(List<Path> places) {
        this(places, null);
    }

    private MemoryFile(List<Path> places, @Nullable Path own) {
        this.directories = List.copyOf(places);
        this.own = own;
        this.file = this.directories.isEmpty() ? Path.of(PREFIX) : this.directories.get(0);
    }

    /** Returns an allocator that never creates a file in the store directory. */
    static MemoryFile outside(Path storeDirectory) {
        Path store = storeDirectory.toAbsolutePath().normalize();
        return new MemoryFile(fallbackDirectories()
                .filter(place -> !place.toAbsolutePath().normalize().startsWith(store))
                .toList());
    }

    private static Stream<Path> fallbackDirectories() {
        return Stream.of(
                Path.of(System.getProperty("java.io.tmpdir", ".")),
                Path.of("/var/tmp"),
                Path.of(System.getProperty("user.home", ".")));
    }

    Mapping allocate(long bytes) {
        if (bytes < 1 || bytes > StoreDirectory.MAX_MAPPING) {
            throw new IllegalArgumentException(
                    "allocation must be 1 to " + StoreDirectory.MAX_MAPPING + " bytes, not " + bytes);
        }
        int length = (int) bytes;
        try {
            return Interrupts.deferDuring(() -> {
                Mapping reused = tryReuse(length);
                return reused == null ? map(length) : reused;
            });
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "cannot allocate " + bytes + " bytes of off-heap memory: " + FileErrors.describe(e), e);
        }
    }

    /** Once the file is open, pages are touched outside the lock, so that the slowest step runs in parallel. */
    private Mapping map(int bytes) throws IOException {
        MemorySlab slab;
        lock.lock();
        try {
            FileChannel open = channel;
            if (open == null || !open.isOpen()) {
                return mapInFirstUsable(bytes);
            }
            slab = mapIn(open, bytes);
        } finally {
            lock.unlock();
        }
        return allocate(slab, bytes);
    }

    @GuardedBy("lock")
    private Mapping mapInFirstUsable(int bytes) throws IOException {
        IOException failure = null;
        for (boolean fill : new boolean[] {false, true}) {
            for (Path place : directories) {
                try {
                    if (inMemory(place) == fill) {
                        return allocate(mapIn(create(place, fill), bytes), bytes);
                    }
                } catch (ClosedByInterruptException e) {
                    throw e;
                } catch (IOException e) {
                    closeFile();
                    failure = suppressing(e, failure);
                }
            }
        }
        throw failure == null ? new IOException("no usable directory for the backing file: " + directories) : failure;
    }

    private static IOException suppressing(IOException latest, @Nullable IOException earlier) {
        if (earlier == null) {
            return latest;
        }
        earlier.addSuppressed(latest);
        return earlier;
    }

    @GuardedBy("lock")
    private FileChannel create(Path place, boolean fill) throws IOException {
        if (place.equals(own)) {
            removeLeftovers(place); // elsewhere, such a file may belong to another process
        }
        file = place.resolve(PREFIX + ProcessHandle.current().pid() + "-" + NEXT.getAndIncrement() + SUFFIX);
        FileChannel created = FileChannel.open(
                file,
                StandardOpenOption.CREATE_NEW,
                StandardOpenOption.SPARSE,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE); // unlinks immediately on Linux and macOS
        channel = created;
        filled = fill;
        length = 0;
        return created;
    }

    @GuardedBy("lock")
    private MemorySlab mapIn(FileChannel open, int bytes) throws IOException {
        try {
            return mapIn(open, Layout.of(bytes, !filled));
        } catch (ClosedByInterruptException e) {
            throw e;
        } catch (IOException e) {
            // Address space or a tmpfs may be limited even when memory is not.
            return mapIn(open, Layout.minimal(bytes));
        }
    }

    @GuardedBy("lock")
    private MemorySlab mapIn(FileChannel open, Layout layout) throws IOException {
        try {
            if (filled) {
                fill(open, layout.length());
            }
            return new MemorySlab(Mapper.BEST.map(open, MapMode.PRIVATE, 0, layout.length()), layout);
        } catch (IOException e) {
            throw FileErrors.named(file, e);
        }
    }

    private @Nullable Mapping tryReuse(int bytes) throws IOException {
        try {
            return pool.tryAllocate(bytes);
        } catch (InternalError e) {
            throw cannotBack(bytes, e);
        }
    }

    private Mapping allocate(MemorySlab slab, int bytes) throws IOException {
        try {
            return pool.allocate(slab, bytes);
        } catch (InternalError e) {
            throw cannotBack(bytes, e);
        }
    }

    private IOException cannotBack(int bytes, InternalError cause) {
        return new IOException(file + ": its file system cannot back " + bytes + " bytes", cause);
    }

    /** Zero-fills the file up to this length. On a full disk, restores the old length. */
    @GuardedBy("lock")
    private void fill(FileChannel open, long bytes) throws IOException {
        ByteBuffer zeros = ByteBuffer.allocate(FILL_STEP);
        try {
            for (long at = length; at < bytes; ) {
                zeros.limit((int) Math.min(FILL_STEP, bytes - at)).position(0);
                at += open.write(zeros, at);
            }
            length = Math.max(length, bytes);
        } catch (ClosedByInterruptException e) {
            throw e;
        } catch (IOException e) {
            open.truncate(length);
            throw e;
        }
    }

    private static boolean inMemory(Path place) {
        try {
            return IN_MEMORY.contains(Files.getFileStore(place).type());
        } catch (IOException | SecurityException e) {
            return false; // unknown type, so assume a disk
        }
    }

    private static void removeLeftovers(Path place) throws IOException {
        List<Path> left = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(place, PREFIX + "*" + SUFFIX)) {
            files.forEach(left::add);
        }
        for (Path file : left) {
            Files.deleteIfExists(file);
        }
    }

    /**
     * Closes the file and frees pooled memory. Live allocations stay valid, and the next allocation opens a new file.
     */
    @Override
    public void close() throws IOException {
        lock.lock();
        try {
            pool.close();
            closeFile();
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void closeFile() throws IOException {
        FileChannel open = channel;
        channel = null;
        if (open != null) {
            open.close();
        }
    }
}
