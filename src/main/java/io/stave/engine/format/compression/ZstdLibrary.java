package io.stave.engine.format.compression;

import com.github.luben.zstd.util.Native;
import io.stave.CompressionUnavailableException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.ReentrantLock;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;

/**
 * Loads zstd-jni and checks that it works, so that a problem fails the open instead of a later merge or read.
 *
 * <p>zstd-jni unpacks its native library into the temporary directory, which may be on the full disk that the store is
 * being opened to empty. Other directories are tried then, unless the user has chosen one. If none works, loading is
 * <i>deferred</i>: stores open, merges copy verbatim, and reads of compressed values retry it. Thread-safe.
 */
public final class ZstdLibrary {

    /** An upper bound on the length of the native library, which occupies the disk until the process exits. */
    public static final int UNPACKED_BYTES = 1280 << 10;

    private static final List<Path> FALLBACK_DIRECTORIES = List.of(Path.of("/dev/shm"), Path.of("/var/tmp"));

    /** Open stores that may have room for the library, which is shared by the process. Each is asked once. */
    private static final Queue<Lender> LENDERS = new ConcurrentLinkedQueue<>();

    private static final ReentrantLock LOCK = new ReentrantLock();

    private static volatile boolean verified;

    /** Why loading is deferred, or null if it is not. */
    private static volatile @Nullable String noSpace;

    private ZstdLibrary() {}

    /** Whether the library is needed, but has not been loaded for lack of disk space. */
    public static boolean deferred() {
        return noSpace != null;
    }

    /** Provides disk space when a read needs the deferred library. */
    public interface Lender {
        /** Returns a directory whose volume now has room, or null if no space can be spared. */
        @Nullable
        Path lend();
    }

    public static void addLender(Lender lender) {
        LENDERS.add(lender);
    }

    public static void removeLender(Lender lender) {
        LENDERS.remove(lender);
    }

    /** Loads the library, unless there is no space to unpack it. Any other failure is thrown. */
    static void requireOrDefer(String reason) {
        if (!verified) {
            loadAndVerify(reason, false);
        }
    }

    /** Loads the library for a read. */
    static void require(String reason) {
        if (!verified) {
            loadAndVerify(reason, true);
        }
    }

    /** Retries a deferred load, and returns whether the library is usable. */
    public static boolean retry() {
        try {
            requireOrDefer("A merge needs compression");
            return verified;
        } catch (CompressionUnavailableException e) {
            return false; // reads report the cause
        }
    }

    private static void loadAndVerify(String reason, boolean forRead) {
        LOCK.lock();
        try {
            try {
                load(forRead);
                roundTrip(StagingBuffers.LENGTH / 2);
                roundTrip(StagingBuffers.LENGTH * 2);
                noSpace = null;
                verified = true;
            } catch (LinkageError | DataFormatException e) {
                // zstd-jni reports an IOException as this error, and keeps only its message.
                if (e instanceof ExceptionInInitializerError && NoSpaceException.isNoSpace(e.getMessage())) {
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

    /** Must precede any other use of zstd-jni, whose classes stay unusable if their initializers cannot load it. */
    private static void load(boolean forRead) {
        String earlier = noSpace;
        try {
            // A futile retry would briefly take the last free blocks from concurrent deletes.
            if (earlier != null
                    && !Native.isLoaded()
                    && RealDirectory.usableBytesAt(temporaryDirectory()) < UNPACKED_BYTES) {
                throw new ExceptionInInitializerError(earlier);
            }
            Native.load();
        } catch (ExceptionInInitializerError e) {
            boolean loaded = earlier == null
                    ? FALLBACK_DIRECTORIES.stream().anyMatch(ZstdLibrary::tryUnpackInto)
                    : forRead && borrowSpace();
            if (!loaded) {
                throw e;
            }
        }
    }

    private static boolean borrowSpace() {
        for (Lender lender = LENDERS.poll(); lender != null; lender = LENDERS.poll()) {
            Path directory = lender.lend();
            if (directory != null && (tryLoad(temporaryDirectory()) || tryUnpackInto(directory))) {
                return true;
            }
        }
        return false;
    }

    private static Path temporaryDirectory() {
        return Path.of(System.getProperty("ZstdTempFolder", System.getProperty("java.io.tmpdir")));
    }

    /** Returns whether the native library could be loaded through a temporary file in {@code directory}. */
    private static boolean tryUnpackInto(Path directory) {
        return System.getProperty("ZstdTempFolder") == null && tryLoad(directory);
    }

    private static boolean tryLoad(Path directory) {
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
