package io.stave.engine.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The ballast file {@value StoreFiles#RESERVE}. It is truncated when a MANIFEST, a merge or a delete would otherwise
 * run out of space, and regrown later. {@link DiskSpace} decides its length.
 *
 * <p>Other processes can use up space that is merely left free. Without room for a MANIFEST and some output, no merge
 * could start and a full store could not be emptied.
 *
 * <p>It is never synced, and failures are only logged. Thread-safe.
 */
public final class Reserve {

    /** The file grows in steps of this size, so that a thread that needs space back is not blocked for long. */
    private static final int PIECE = 64 << 10;

    /** Not zeros, which could not be told from a hole. */
    private static final ByteBuffer FILLER = ByteBuffer.wrap("#".repeat(PIECE).getBytes(StandardCharsets.US_ASCII))
            .asReadOnlyBuffer();

    /** File systems free only whole blocks. */
    private static final int BLOCK = 4096;

    private final StoreDirectory directory;
    private final StoreLog logger;
    private final long volume;

    @GuardedBy("mutex")
    private long keptFree;

    private final Mutex mutex = new Mutex(LockRank.RESERVE);

    /** Written under the mutex. */
    private volatile long length;

    @GuardedBy("mutex")
    private @Nullable WritableFile file;

    @GuardedBy("mutex")
    private boolean checked;

    /** Whether the file was truncated and has not been fully regrown. */
    volatile boolean lent;

    private Reserve(StoreDirectory directory, long volume, long length) {
        this.directory = directory;
        this.logger = new StoreLog(directory.path());
        this.volume = volume;
        this.length = length;
    }

    /** Adopts the file left by an earlier process, if any. */
    public static Reserve open(StoreDirectory directory) throws IOException {
        return new Reserve(directory, directory.totalBytes(), left(directory));
    }

    /** Returns the length of the existing file, or 0 if it is unreadable, which must not fail the open. */
    private static long left(StoreDirectory directory) {
        try (ReadableFile left = directory.exists(StoreFiles.RESERVE) ? directory.open(StoreFiles.RESERVE) : null) {
            return left == null ? 0 : left.length();
        } catch (IOException e) {
            new StoreLog(directory.path()).debug("could not determine the length of " + StoreFiles.RESERVE, e);
            return 0;
        }
    }

    /**
     * Deletes the file of an earlier process if it ends in a hole, so that it is allocated again. A power loss can keep
     * its length without its blocks.
     */
    void discardIfSparse() {
        mutex.lock();
        try {
            if (!checked && length > 0) {
                ByteBuffer last = ByteBuffer.allocate(1);
                try (ReadableFile left = directory.open(StoreFiles.RESERVE)) {
                    left.read(last, length - 1);
                }
                if (last.get(0) == 0) {
                    cut(0);
                }
            }
            checked = true;
        } catch (IOException e) {
            logger.debug("could not read " + StoreFiles.RESERVE, e);
        } finally {
            mutex.unlock();
        }
    }

    /** The size of the volume when the store was opened. */
    public long volumeBytes() {
        return volume;
    }

    /** The current length of the file. */
    long bytes() {
        return length;
    }

    /** Makes the file leave this many more bytes free when it grows. Waits for a step in progress. */
    void keepFree(long bytes) {
        mutex.lock();
        try {
            keptFree = bytes;
        } finally {
            mutex.unlock();
        }
    }

    /** Extends the file by one step, up to {@code maxBytes} bytes, and returns whether it grew. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    boolean grow(long maxBytes) {
        mutex.lock();
        try {
            WritableFile open = file;
            if (open == null) {
                // A file left by an earlier process cannot be extended.
                length = 0;
                directory.delete(StoreFiles.RESERVE);
                open = directory.create(StoreFiles.RESERVE);
                file = open;
            }
            int piece = (int) Math.min(PIECE, maxBytes - keptFree - length);
            if (piece <= 0) {
                return false;
            }
            open.write(FILLER.slice(0, piece), length);
            length += piece;
            return true;
        } catch (IOException e) {
            logger.debug(StoreFiles.RESERVE + " could not be extended", e);
            cut(length);
            return false;
        } finally {
            mutex.unlock();
        }
    }

    /** The free disk space plus the file's length. Synchronized so that space in transit is counted once. */
    long all() throws IOException {
        mutex.lock();
        try {
            return directory.usableBytes() + length;
        } finally {
            mutex.unlock();
        }
    }

    /** Truncates the file by at least {@code bytes}, or deletes it. Returns whether any space was freed. */
    boolean shrink(long bytes) {
        mutex.lock();
        try {
            if (length == 0) {
                return false;
            }
            lent = true;
            cut((length - Math.min(length, bytes)) / BLOCK * BLOCK);
            return true;
        } finally {
            mutex.unlock();
        }
    }

    /** Makes room for a MANIFEST with this many segments. Returns whether any space was freed. */
    public boolean shrinkForManifest(int segments, long dropBytes) {
        // Doubling allows for partially filled blocks, and for the longer entries of a compressed store.
        return shrink(2 * (ManifestFile.length(segments, false) + dropBytes));
    }

    private void cut(long to) {
        try {
            if (to > 0) {
                directory.truncate(StoreFiles.RESERVE, to);
                length = to;
                return;
            }
        } catch (IOException e) {
            logger.debug(StoreFiles.RESERVE + " could not be truncated; deleting it", e);
        }
        length = 0;
        close();
        try {
            directory.delete(StoreFiles.RESERVE);
        } catch (IOException e) {
            logger.warn(
                    StoreFiles.RESERVE + " could not be deleted to make room: " + e
                            + ". Check the disk, and delete the file once the store is closed.",
                    e);
        }
    }

    /** Closes the file without deleting it. */
    void close() {
        mutex.lock();
        try {
            WritableFile open = file;
            file = null;
            if (open != null) {
                open.close();
            }
        } catch (IOException e) {
            logger.debug(StoreFiles.RESERVE + " could not be closed", e);
        } finally {
            mutex.unlock();
        }
    }
}
