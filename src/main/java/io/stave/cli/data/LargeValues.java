package io.stave.cli.data;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreIOException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Helpers for values that are too large to buffer in memory. */
final class LargeValues {

    private static final int BUFFER_SIZE = 1 << 18;

    /** An idle writer makes its last writes visible within a second. */
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private LargeValues() {}

    /** Returns whether a value must be streamed. */
    static boolean isLarge(long length) {
        return length > Stave.MAX_VALUE_LENGTH;
    }

    /**
     * Opens a key's value, or its replacement if it was just overwritten. Returns null if the key is absent. A writer
     * deletes the old blob file slightly before the new value becomes visible, so this retries.
     */
    static @Nullable BlobReader open(ReadOnlyStave store, byte[] key) {
        long begun = 0;
        String missing = null;
        while (true) {
            try {
                return store.openReader(key);
            } catch (StoreIOException e) {
                // The timeout is for one file, which the message names: a busy writer may replace the value again.
                if (!String.valueOf(e.getMessage()).equals(missing)) {
                    missing = String.valueOf(e.getMessage());
                    begun = System.nanoTime();
                }
                if (System.nanoTime() - begun > TIMEOUT_NANOS) {
                    throw e;
                }
                if (!store.refresh()) {
                    if (!isGone(e)) {
                        throw e;
                    }
                    LockSupport.parkNanos(RETRY_DELAY_NANOS);
                }
            }
        }
    }

    /** Whether a read has failed because the value's blob no longer exists. */
    static boolean isGone(StoreIOException failure) {
        return failure.getCause() instanceof NoSuchFileException;
    }

    static void copy(InputStream from, OutputStream to) throws IOException {
        byte[] piece = new byte[BUFFER_SIZE];
        for (int count = from.read(piece); count >= 0; count = from.read(piece)) {
            to.write(piece, 0, count);
        }
    }

    /**
     * Reads a stream to its end to verify it.
     *
     * @throws CorruptionException if a chunk fails verification
     */
    static void verify(InputStream in) throws IOException {
        long unused = in.transferTo(OutputStream.nullOutputStream());
    }
}
