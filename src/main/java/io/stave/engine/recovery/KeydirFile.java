package io.stave.engine.recovery;

import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.KeydirImage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.zip.CRC32C;

/**
 * Writes the keydir to the file KEYDIR at a clean close, so that the next open need not read the hints. Like a hint it
 * is advice: if it is missing or wrong, the hints are read.
 *
 * <p>Only the last MANIFEST records its checksum. So a file that is left of a crash, or is older than the store, is
 * ignored; and so is one of which a power cut has taken a part, for an open verifies all of it.
 */
public final class KeydirFile {

    /** The file name. */
    public static final String NAME = Manifest.KEYDIR_FILE;

    /** Parts are written and read in chunks of so many bytes; longer parts alone. */
    static final int CHUNK = 1 << 20;

    /** A longer file is left to the system to write back: the close would wait seconds for the disk. */
    static final long MOST_FORCED = 8 << 20;

    /** After so long a close does without the file. Docker kills what has not stopped after ten seconds. */
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final StoreDirectory directory;
    private final LongSupplier nanos;
    private final long began;
    private final StoreLog log;
    private final KeydirImage keydir;
    private final KeydirIndex index;

    /**
     * For a keydir and segments that nobody changes any more.
     *
     * @param nanos a monotonic clock
     * @param began when the close began, by that clock
     */
    public KeydirFile(StoreDirectory directory, Keydir keydir, List<Segment> segments, LongSupplier nanos, long began) {
        this.began = began;
        this.directory = directory;
        this.nanos = nanos;
        this.log = new StoreLog(directory.path());
        this.keydir = keydir;
        this.index = KeydirIndex.of(keydir, segments);
    }

    /**
     * Writes the file, in place of an older one, if there is space and time for it. Its name is forced with that of the
     * MANIFEST.
     *
     * @param generation of the MANIFEST that will record it
     * @return the checksum for that MANIFEST; {@link Manifest#NO_KEYDIR} if the file could not be written, which does
     *     no harm
     * @throws StaveException if it could not be forced (I8)
     */
    public int leave(StoreId storeId, long generation, DiskSpace space, BackgroundErrorHandler health) {
        try {
            return index.fits() && space.roomToSpare(index.fileLength())
                    ? write(storeId, generation)
                    : Manifest.NO_KEYDIR;
        } catch (ForceFailedException e) {
            throw Failures.translate("leaving " + NAME + " in " + directory.path(), e, health);
        } catch (IOException | InternalError e) {
            // The InternalError comes from a part of the keydir that still lies in the file of the last close.
            log.warn(
                    "closed without " + NAME + ": " + e.getMessage()
                            + ". Nothing is lost, but the next open has to read the hints.",
                    e);
            removeRest();
            return Manifest.NO_KEYDIR;
        }
    }

    /** Deletes an unfinished file to free its space; if that fails the next open does it. */
    private void removeRest() {
        try {
            boolean unused = directory.delete(NAME);
        } catch (IOException e) {
            log.debug("a part of " + NAME + " is left", e);
        }
    }

    int write(StoreId storeId, long generation) throws IOException {
        boolean unused = directory.delete(NAME);
        try (WritableFile file = directory.create(NAME)) {
            writeParts(file);
            ByteBuffer encoded = index.encode(storeId, generation);
            file.write(encoded.duplicate(), 0);
            if (index.fileLength() <= MOST_FORCED) {
                file.force();
            }
            return KeydirIndex.checksum(encoded);
        }
    }

    /** Copies each part before it computes the checksum, because readers may still be changing their marks in it. */
    private void writeParts(WritableFile file) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(CHUNK, index.fileLength() - index.header()));
        long position = index.header();
        for (int i = 0; i < index.parts(); i++) {
            if (nanos.getAsLong() - began > PATIENCE_NANOS && index.fileLength() > MOST_FORCED) {
                throw new IOException("only " + position + " of its " + index.fileLength() + " bytes were written in "
                        + TimeUnit.NANOSECONDS.toSeconds(PATIENCE_NANOS) + " s");
            }
            ByteBuffer part = keydir.bytes(i);
            CRC32C crc = new CRC32C();
            while (part.hasRemaining()) {
                int bytes = Math.min(part.remaining(), chunk.remaining());
                int from = chunk.position();
                chunk.put(from, part, part.position(), bytes).position(from + bytes);
                part.position(part.position() + bytes);
                crc.update(chunk.array(), from, bytes);
                if (!chunk.hasRemaining()) {
                    position = flush(file, chunk, position);
                }
            }
            if (!keydir.canHave(i, (int) crc.getValue())) {
                throw new IOException(
                        "a part of the keydir still lay in the file of the last close, which cannot be read any more");
            }
            index.setChecksum(i, (int) crc.getValue());
        }
        long unused = flush(file, chunk, position);
    }

    /** Writes the chunk; returns where to go on. */
    private static long flush(WritableFile file, ByteBuffer chunk, long position) throws IOException {
        int bytes = chunk.flip().remaining();
        if (bytes > 0) {
            file.write(chunk, position);
        }
        chunk.clear();
        return position + bytes;
    }
}
