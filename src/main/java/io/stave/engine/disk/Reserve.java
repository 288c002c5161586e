package io.stave.engine.disk;

import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Disk space that is taken for certain: the file {@value #NAME}, full of zeros. It is cut when a MANIFEST, a merge or a
 * delete would find no space, and extended again later. {@link DiskSpace} decides how long it is.
 *
 * <p>Others can take space that is merely left free. Without space for a MANIFEST and a copy no merge could begin, and
 * a full store could not be emptied.
 *
 * <p>The content does not matter, so failures are only logged. Any thread.
 */
public final class Reserve {

    static final String NAME = "RESERVE";

    /** The file grows by so many bytes at a time, so that nobody waits long who wants some back. */
    private static final int PIECE = 64 << 10;

    private static final ByteBuffer ZEROS = ByteBuffer.allocate(PIECE).asReadOnlyBuffer();

    /** File systems give back whole blocks only. */
    private static final int BLOCK = 4096;

    private final StoreDirectory directory;
    private final StoreLog log;
    private final long volume;

    // Guarded by this; the length may also be read without.
    private volatile long length;
    private @Nullable WritableFile file;

    private Reserve(StoreDirectory directory, long volume, long length) {
        this.directory = directory;
        this.log = new StoreLog(directory.path());
        this.volume = volume;
        this.length = length;
    }

    /** Takes over the file that an earlier process has left. */
    public static Reserve open(StoreDirectory directory) throws IOException {
        return new Reserve(directory, directory.totalBytes(), left(directory));
    }

    /** The length of that file; 0 if it cannot be read, which must not prevent the open. */
    private static long left(StoreDirectory directory) {
        try {
            if (!directory.exists(NAME)) {
                return 0;
            }
            try (ReadableFile left = directory.open(NAME)) {
                return left.length();
            }
        } catch (IOException e) {
            new StoreLog(directory.path()).debug("nobody can say how long " + NAME + " is", e);
            return 0;
        }
    }

    /** The size of the volume when the store was opened. */
    public long volumeBytes() {
        return volume;
    }

    /** The present length of the file. */
    long bytes() {
        return length;
    }

    /** Extends the file by one piece, but not beyond {@code most} bytes; returns whether it grew. */
    synchronized boolean grow(long most) {
        try {
            WritableFile open = file;
            if (open == null) {
                // The file of an earlier process cannot be extended.
                length = 0;
                directory.delete(NAME);
                open = directory.create(NAME);
                file = open;
            }
            int piece = (int) Math.min(PIECE, most - length);
            if (piece <= 0) {
                return false;
            }
            // Writes the zeros, because a hole in the file would take no space.
            open.write(ZEROS.slice(0, piece), length);
            length += piece;
            return true;
        } catch (IOException e) {
            log.debug(NAME + " could not be made longer", e);
            cut(length);
            return false;
        }
    }

    /**
     * The free space of the disk plus the length of the file. Under the lock, so that space which is just being moved
     * counts once.
     */
    synchronized long all() throws IOException {
        return directory.usableBytes() + length;
    }

    /** Cuts the file by at least {@code bytes}, or deletes it; returns whether it had any. */
    synchronized boolean shrink(long bytes) {
        if (length == 0) {
            return false;
        }
        cut((length - Math.min(length, bytes)) / BLOCK * BLOCK);
        return true;
    }

    /** Makes space for a MANIFEST of so many segments; returns whether the file had any. */
    public boolean shrinkForManifest(int segments) {
        return shrink(2 * ManifestFile.length(segments)); // for blocks that are not full
    }

    /** Deletes the file; returns whether it had any bytes. */
    synchronized boolean release() {
        boolean held = length > 0;
        cut(0);
        return held;
    }

    private void cut(long to) {
        try {
            if (to > 0) {
                directory.truncate(NAME, to);
                length = to;
                return;
            }
        } catch (IOException e) {
            log.debug(NAME + " could not be made shorter, so it goes", e);
        }
        length = 0;
        close();
        try {
            directory.delete(NAME);
        } catch (IOException e) {
            log.warn(
                    NAME + " could not be deleted to make room: " + e
                            + ". See to the disk, and delete the file when the store is closed.",
                    e);
        }
    }

    /** Closes the file, which stays as it is. */
    synchronized void close() {
        WritableFile open = file;
        file = null;
        try {
            if (open != null) {
                open.close();
            }
        } catch (IOException e) {
            log.debug(NAME + " could not be closed", e);
        }
    }
}
