package io.stave.engine.io;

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
 * Private memory from a file that is never written.
 *
 * <p>Direct buffers are limited to the size of the heap unless a flag says otherwise; private mappings are not. A write
 * to a private mapping copies the page and never reaches the file. So all allocations map the same region of one sparse
 * file without blocks, which has no name any more and disappears with the process.
 *
 * <p>A page that was not copied yet still belongs to the file. If the file system fails, touching it is a fault in
 * whatever thread does so; this happens on xfs after a forced shutdown, and not on ext4. So each page is copied at
 * once, and from then on the memory depends on no disk. The callers use all of it anyway.
 *
 * <p>On tmpfs even reading a hole of a file takes a page of the file system, and if there is none the process gets a
 * SIGBUS. So tmpfs is used only if nothing else works, and there the file is filled with zeros before it is mapped: a
 * full disk is then an exception here and no fault later.
 */
final class MemoryFile implements Closeable {

    private static final String PREFIX = "memory-";
    private static final String SUFFIX = ".tmp";
    private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs", "devtmpfs", "hugetlbfs");

    /** Small, because the JDK caches a native buffer of this size for each thread that writes. */
    private static final int FILL_STEP = 16 * 1024;

    /** A region reserves so many times the addresses that are needed, to serve larger allocations later. */
    private static final long ADDRESSES = 4;

    private static final AtomicLong NEXT = new AtomicLong();

    private final SpareMemory spare = new SpareMemory();
    private final List<Path> places;

    /** The directory of the store, where a leftover file can only be ours; null if it is not among the places. */
    private final @Nullable Path own;

    /** The open file, of the place it was possible in. Guarded by this, like the three below. */
    private @Nullable FileChannel channel;

    private volatile Path file; // for messages without the lock too
    private boolean filled;
    private long length;

    /** Tries the store's directory first: it has space, and is on a disk. */
    MemoryFile(Path storeDirectory) {
        this(Stream.concat(Stream.of(storeDirectory), elsewhere()).toList(), storeDirectory);
    }

    /** Tries the places in this order. */
    MemoryFile(List<Path> places) {
        this(places, null);
    }

    private MemoryFile(List<Path> places, @Nullable Path own) {
        this.places = List.copyOf(places);
        this.own = own;
        this.file = this.places.isEmpty() ? Path.of(PREFIX) : this.places.get(0);
    }

    /** Memory from anywhere but the store's directory, in which nothing may be created. */
    static MemoryFile outside(Path storeDirectory) {
        Path store = storeDirectory.toAbsolutePath().normalize();
        return new MemoryFile(elsewhere()
                .filter(place -> !place.toAbsolutePath().normalize().startsWith(store))
                .toList());
    }

    private static Stream<Path> elsewhere() {
        return Stream.of(
                Path.of(System.getProperty("java.io.tmpdir", ".")),
                Path.of("/var/tmp"),
                Path.of(System.getProperty("user.home", ".")));
    }

    Mapping allocate(long bytes) {
        if (bytes < 1 || bytes > StoreDirectory.MAX_MAPPING) {
            throw new IllegalArgumentException(
                    "can allocate 1 to " + StoreDirectory.MAX_MAPPING + " bytes, not " + bytes);
        }
        int length = (int) bytes;
        boolean interrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    MemoryRegion region = spare.take(length);
                    return spare.lend(region == null ? map(length) : prepared(region, length), length);
                } catch (ClosedByInterruptException e) {
                    interrupted |= Thread.interrupted();
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException("cannot allocate " + bytes + " bytes of memory outside the heap", e);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * When a file is open, callers allocate without the lock, so that they copy their pages at the same time, which
     * takes longest.
     */
    private MemoryRegion map(int bytes) throws IOException {
        MemoryRegion region;
        synchronized (this) {
            FileChannel open = channel;
            if (open == null || !open.isOpen()) {
                return mapInFirstPossible(bytes);
            }
            region = mapIn(open, bytes);
        }
        return prepared(region, bytes);
    }

    private MemoryRegion mapInFirstPossible(int bytes) throws IOException {
        IOException failure = null;
        for (boolean fill : new boolean[] {false, true}) {
            for (Path place : places) {
                try {
                    if (inMemory(place) == fill) {
                        return prepared(mapIn(create(place, fill), bytes), bytes);
                    }
                } catch (ClosedByInterruptException e) {
                    throw e;
                } catch (IOException e) {
                    closeFile();
                    failure = suppressing(e, failure);
                }
            }
        }
        throw failure == null ? new IOException("no directory to take it from: " + places) : failure;
    }

    private static IOException suppressing(IOException latest, @Nullable IOException earlier) {
        if (earlier == null) {
            return latest;
        }
        earlier.addSuppressed(latest);
        return earlier;
    }

    private FileChannel create(Path place, boolean fill) throws IOException {
        if (place.equals(own)) {
            removeLeftovers(place); // elsewhere such a name may be anybody's
        }
        file = place.resolve(PREFIX + ProcessHandle.current().pid() + "-" + NEXT.getAndIncrement() + SUFFIX);
        FileChannel created = FileChannel.open(
                file,
                StandardOpenOption.CREATE_NEW,
                StandardOpenOption.SPARSE,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE); // on Linux and macOS: deleted at once
        channel = created;
        filled = fill;
        length = 0;
        return created;
    }

    private MemoryRegion mapIn(FileChannel open, int bytes) throws IOException {
        try {
            if (filled) {
                fill(open, bytes);
                return new MemoryRegion(Mapper.BEST.map(open, MapMode.PRIVATE, 0, bytes));
            }
            return new MemoryRegion(mapSpaciously(open, bytes));
        } catch (ClosedByInterruptException e) {
            throw e;
        } catch (IOException e) {
            throw FileErrors.named(file, e);
        }
    }

    private static Mapping mapSpaciously(FileChannel open, int bytes) throws IOException {
        try {
            return Mapper.BEST.map(open, MapMode.PRIVATE, 0, Math.min(ADDRESSES * bytes, StoreDirectory.MAX_MAPPING));
        } catch (ClosedByInterruptException e) {
            throw e;
        } catch (IOException e) {
            // Addresses may be short where memory is not.
            return Mapper.BEST.map(open, MapMode.PRIVATE, 0, bytes);
        }
    }

    private MemoryRegion prepared(MemoryRegion region, int bytes) throws IOException {
        try {
            region.prepare(bytes);
            return region;
        } catch (InternalError e) {
            region.mapping().release();
            throw new IOException(file + ": its file system cannot back " + bytes + " bytes", e);
        }
    }

    /** Extends the file by zeros up to this length. If the disk is full, the file keeps its old length. */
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
            return false; // unknown: as good as any other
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

    /** Closes the file and frees what is spare; what was allocated stays. The next allocation opens another file. */
    @Override
    public synchronized void close() throws IOException {
        spare.close();
        closeFile();
    }

    private void closeFile() throws IOException {
        FileChannel open = channel;
        channel = null;
        if (open != null) {
            open.close();
        }
    }
}
