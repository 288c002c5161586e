package io.stave.engine.format.compression;

import com.github.luben.zstd.util.Native;
import io.stave.CompressionUnavailableException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.zip.DataFormatException;

/**
 * Loads zstd-jni and checks that it works, so that a problem fails the open instead of a later merge or read.
 *
 * <p>zstd-jni unpacks its native library into the temporary directory, which may be on the full disk that the store is
 * being opened to empty. Other directories are tried then, unless the user has chosen one. Thread-safe.
 */
public final class ZstdLibrary {

    /** An upper bound on the length of the native library, which occupies the disk until the process exits. */
    public static final int UNPACKED_BYTES = 1280 << 10;

    private static final List<Path> FALLBACK_DIRECTORIES = List.of(Path.of("/dev/shm"), Path.of("/var/tmp"));

    private static volatile boolean verified;

    private ZstdLibrary() {}

    static void require(String reason) {
        if (!verified) {
            try {
                load();
                roundTrip(StagingBuffers.LENGTH / 2);
                roundTrip(StagingBuffers.LENGTH * 2);
            } catch (LinkageError | DataFormatException e) {
                throw new CompressionUnavailableException(reason, e);
            }
            verified = true;
        }
    }

    /** Must precede any other use of zstd-jni, whose classes stay unusable if their initializers cannot load it. */
    private static void load() {
        try {
            Native.load();
        } catch (ExceptionInInitializerError e) {
            if (FALLBACK_DIRECTORIES.stream().noneMatch(ZstdLibrary::tryUnpackInto)) {
                throw e;
            }
        }
    }

    /** Whether the native library could not be written to disk, so that more free space may help. */
    public static boolean failedToUnpack(CompressionUnavailableException failure) {
        return failure.getCause() instanceof ExceptionInInitializerError; // how zstd-jni reports an IOException
    }

    /** Returns whether the native library could be loaded through a temporary file in {@code directory}. */
    public static boolean tryUnpackInto(Path directory) {
        if (System.getProperty("ZstdTempFolder") != null) {
            return false;
        }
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
