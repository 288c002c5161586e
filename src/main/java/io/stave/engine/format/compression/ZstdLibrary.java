package io.stave.engine.format.compression;

import com.github.luben.zstd.util.Native;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CompressionUnavailableException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.UnpackedLibraries;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.nio.ByteBuffer;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;

/**
 * Loads zstd-jni and checks that it works, so that a problem fails the open instead of a later merge or read.
 *
 * <p>zstd-jni unpacks its native library into the temporary directory, which may be on the full disk that the store is
 * being opened to empty. It may also be read-only or forbid execution. Other directories are tried then, unless the
 * user has chosen one; a writer's store comes last. If only space is lacking, loading is <i>deferred</i>: stores open,
 * merges copy verbatim, and reads of compressed values retry it. Thread-safe.
 */
public final class ZstdLibrary {

    /** An upper bound on the length of the native library, which occupies the disk until the process exits. */
    public static final int UNPACKED_BYTES = 1280 << 10;

    private static final List<Path> FALLBACK_DIRECTORIES =
            List.of(Path.of("/dev/shm"), Path.of("/var/tmp"), Path.of(System.getProperty("user.home", "/")));

    /** Open stores that may have room for the library, which is shared by the process. Each is asked once. */
    private static final Queue<Lender> LENDERS = new ConcurrentLinkedQueue<>();

    private static final Mutex LOCK = new Mutex(LockRank.DISK_SPACE);

    private static volatile boolean verified;

    /** Why loading is deferred, or null if it is not. */
    private static volatile @Nullable String noSpace;

    /** The store directory that lacked space, if the temporary directory is unusable. */
    @GuardedBy("LOCK")
    private static @Nullable Path fullStore;

    private ZstdLibrary() {}

    /** Whether the library is needed, but has not been loaded for lack of disk space. */
    public static boolean deferred() {
        return noSpace != null;
    }

    /** Provides disk space when a read needs the deferred library. */
    public interface Lender {
        /** Returns a directory whose volume now has room for {@code bytes}, or null if no space can be spared. */
        @Nullable
        Path lend(long bytes);
    }

    /** Registers a lender if loading is deferred. */
    public static void addLender(Lender lender) {
        if (deferred()) {
            LENDERS.add(lender);
        }
    }

    public static void removeLender(Lender lender) {
        LENDERS.remove(lender);
    }

    /** Implements {@link Dictionary#requireLibrary(String, Path)}. */
    static void requireOrDefer(String reason, @Nullable Path store) {
        if (!verified) {
            loadAndVerify(reason, store, false);
        }
    }

    /** Loads the library for a read. */
    static void require(String reason) {
        if (!verified) {
            loadAndVerify(reason, null, true);
        }
    }

    /** Retries a deferred load, and returns whether the library is usable. */
    public static boolean retry() {
        try {
            requireOrDefer("A merge needs compression", null);
            return verified;
        } catch (CompressionUnavailableException e) {
            return false; // reads report the cause
        }
    }

    private static void loadAndVerify(String reason, @Nullable Path store, boolean forRead) {
        LOCK.lock();
        try {
            try {
                load(store, forRead);
                roundTrip(StagingBuffers.LENGTH / 2);
                roundTrip(StagingBuffers.LENGTH * 2);
                noSpace = null;
                verified = true;
            } catch (LinkageError | DataFormatException e) {
                if (isNoSpace(e)) {
                    noSpace = e.getMessage();
                    if (!forRead) {
                        return;
                    }
                }
                throw new CompressionUnavailableException(reason, e);
            }
        } finally {
            LOCK.unlock();
        }
    }

    /** zstd-jni reports an IOException as this error, and keeps only its message. */
    private static boolean isNoSpace(Throwable failure) {
        return failure instanceof ExceptionInInitializerError && NoSpaceException.isNoSpace(failure.getMessage());
    }

    /** Must precede any other use of zstd-jni, whose classes stay unusable if their initializers cannot load it. */
    @GuardedBy("LOCK")
    private static void load(@Nullable Path store, boolean forRead) {
        String earlier = noSpace;
        try {
            if (earlier == null) {
                UnpackedLibraries.deleteLeftovers(temporaryDirectory());
            }
            // A futile retry would briefly take the last free blocks from concurrent deletes.
            if (earlier != null
                    && !Native.isLoaded()
                    && RealDirectory.usableBytesAt(temporaryDirectory()) < UNPACKED_BYTES) {
                throw new ExceptionInInitializerError(earlier);
            }
            if (fullStore == null) {
                Native.load();
            } else {
                Native.load(fullStore.toFile());
            }
        } catch (ExceptionInInitializerError | UnsatisfiedLinkError e) {
            boolean loaded = earlier == null
                    ? FALLBACK_DIRECTORIES.stream().anyMatch(ZstdLibrary::tryUnpackInto)
                    : forRead && borrowSpace();
            if (!loaded) {
                loadThroughStore(store, e);
            }
        }
    }

    /**
     * Throws {@code failure} unless the store's directory works. It is not tried after a lack of space, since it is
     * probably on the same disk, whose space only a {@link Lender} may give away.
     */
    @GuardedBy("LOCK")
    private static void loadThroughStore(@Nullable Path store, LinkageError failure) {
        // The store may not exist yet, since a failed open must create nothing.
        Path directory = store == null ? null : RealDirectory.nearestExisting(store);
        if (directory == null || isNoSpace(failure) || !mayUse(directory)) {
            throw failure;
        }
        // A killed process may have used an ancestor, before the store existed.
        for (Path used = directory; used != null; used = used.getParent()) {
            UnpackedLibraries.deleteLeftovers(used);
        }
        try {
            Native.load(directory.toFile());
        } catch (LinkageError e) {
            if (isNoSpace(e)) {
                fullStore = directory;
                throw e;
            }
            failure.addSuppressed(e);
            throw failure;
        }
    }

    @GuardedBy("LOCK")
    private static boolean borrowSpace() {
        for (Lender lender = LENDERS.poll(); lender != null; lender = LENDERS.poll()) {
            Path directory = lender.lend(UNPACKED_BYTES);
            if (directory != null && (tryLoad(temporaryDirectory()) || tryUnpackInto(directory))) {
                return true;
            }
        }
        return false;
    }

    @GuardedBy("LOCK")
    private static Path temporaryDirectory() {
        return fullStore == null
                ? Path.of(System.getProperty("ZstdTempFolder", System.getProperty("java.io.tmpdir")))
                : fullStore;
    }

    private static boolean mayUse(Path directory) {
        return System.getProperty("ZstdTempFolder") == null
                && directory.getFileSystem().equals(FileSystems.getDefault());
    }

    /** Returns whether the native library could be loaded through a temporary file in {@code directory}. */
    private static boolean tryUnpackInto(Path directory) {
        return mayUse(directory) && tryLoad(directory);
    }

    private static boolean tryLoad(Path directory) {
        UnpackedLibraries.deleteLeftovers(directory);
        try {
            Native.load(directory.toFile());
            return true;
        } catch (LinkageError e) {
            return false; // missing, full or mounted noexec
        }
    }

    /** Links the methods that values of this length need, some of which old versions lack. */
    private static void roundTrip(int length) throws DataFormatException {
        byte[] value = new byte[length];
        try (ValueCompressor compressor = new ValueCompressor(new byte[0])) {
            ByteBuffer frame = Objects.requireNonNull(compressor.compress(value));
            new ZstdDecompressor(new byte[0]).decompress(frame.array(), frame.arrayOffset(), frame.limit(), value);
        }
    }
}
