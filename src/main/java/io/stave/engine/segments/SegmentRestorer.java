package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.List;

/**
 * Gives a segment a file again, after another program has deleted or replaced the one that is mapped. A move to another
 * file system and back replaces it with a copy, which may be incomplete or older.
 *
 * <p>The caller must prevent appends to the segment, and the release of its mapping.
 */
public final class SegmentRestorer {

    private static final int CHUNK = 64 << 10;

    private final StoreDirectory directory;
    private final Reclaimer reclaimer;
    private final StoreLog logger;

    /** {@code volume} must not enforce the size limit, which still counts the deleted file. */
    public SegmentRestorer(StoreDirectory volume, Reclaimer reclaimer, StoreLog logger) {
        this.directory = volume;
        this.reclaimer = reclaimer;
        this.logger = logger;
    }

    /** Maps the file that has the segment's name now, if it has all records. Returns whether it does. */
    public boolean adopt(Segment segment, ListedSegment sealed) throws IOException {
        try (ReadableFile file = directory.open(segment.name())) {
            if (!hasSameBytes(file, segment) && !isIntact(file, sealed)) {
                return false;
            }
            directory.force(segment.name()); // the other program may not have
            directory.forceNames();
            reclaimer.retire(segment.remap(file.map(segment.length()))::release);
            return true;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    private static boolean hasSameBytes(ReadableFile file, Segment segment) throws IOException {
        ReadableFile mapped = new MappedFile(segment.name(), segment.mapping());
        ByteBuffer expected = ByteBuffer.allocate(CHUNK);
        ByteBuffer actual = ByteBuffer.allocate(CHUNK);
        for (long at = 0; at < segment.length(); at += CHUNK) {
            int length = (int) Math.min(CHUNK, segment.length() - at);
            mapped.read(expected.clear().limit(length), at);
            file.read(actual.clear().limit(length), at);
            if (!expected.flip().equals(actual.flip())) {
                return false;
            }
        }
        return true;
    }

    /** The operator may have replaced a damaged file with an intact one. */
    private static boolean isIntact(ReadableFile file, ListedSegment sealed) throws IOException {
        try {
            SegmentVerifier.scan(file, sealed, record -> {});
            return true;
        } catch (CorruptionException | FormatVersionException e) {
            return false;
        }
    }

    /** Writes the file again from the mapping. Another file that has its name goes to the quarantine (I20). */
    public void copy(Segment segment, ListedSegment sealed) throws IOException {
        String name = segment.name();
        String temporary = name + ".tmp";
        boolean wasReplaced;
        Closeable leftover = () -> directory.delete(temporary);
        directory.delete(temporary);
        try (leftover) {
            try (WritableFile copy = directory.create(temporary)) {
                copy.write(segment.bytes().slice(0, (int) segment.length()), 0);
                copy.force();
            }
            wasReplaced = directory.exists(name);
            if (wasReplaced) {
                quarantine(name);
            }
            directory.rename(temporary, name);
        }
        if (!adopt(segment, sealed)) {
            throw new NoSuchFileException(name, null, "another program has deleted or replaced it again");
        }
        logger.warn(
                "another program has " + (wasReplaced ? "replaced " : "deleted ") + name
                        + ", which the store has restored from memory."
                        + (wasReplaced ? " The other file is in " + StoreFiles.QUARANTINE + "/." : "")
                        + " Run 'stave verify' to see whether other files are missing.",
                null);
    }

    private void quarantine(String name) throws IOException {
        directory.force(name);
        try (StoreDirectory quarantine = directory.subdirectory(StoreFiles.QUARANTINE)) {
            new Quarantine(directory, quarantine).keep(List.of(name));
        }
    }
}
