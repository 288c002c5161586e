package io.stave.engine.format.hint;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The header of a hint file, verified in isolation. {@link HintReader#open} also checks it against the segment.
 *
 * @param version the format version
 * @param storeId the store of the described segment
 * @param segmentId the id of the described segment
 * @param segmentLength the segment's sealed length in bytes
 * @param segmentDigest the segment's digest
 * @param entries the number of entries
 * @param filterBytes the filter length in bytes
 */
public record HintHeader(
        int version,
        StoreId storeId,
        long segmentId,
        long segmentLength,
        long segmentDigest,
        long entries,
        long filterBytes) {

    /**
     * Reads the header of the named hint file.
     *
     * @throws BadHintException if the file is missing or the header is corrupt
     */
    public static HintHeader read(StoreDirectory directory, String name) throws BadHintException {
        try (ReadableFile file = directory.open(name)) {
            ByteBuffer header = FileHeader.read(file, HintFormat.MAGIC, HintFormat.NEWEST_VERSION);
            return new HintHeader(
                    FileHeader.version(header),
                    FileHeader.storeId(header),
                    FileHeader.id(header),
                    HintFormat.segmentLength(header),
                    HintFormat.segmentDigest(header),
                    HintFormat.entryCount(header),
                    HintFormat.filterBytes(header));
        } catch (CorruptionException | FormatVersionException e) {
            throw new BadHintException(name, String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw new BadHintException(name, "it cannot be read: " + e, e);
        }
    }
}
