package io.stave.engine.format.segment;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;

/**
 * Resynchronizes after a corrupt region by trying every byte offset for a valid record. Checksums are
 * position-dependent ({@link io.stave.engine.io.ChecksumMask}), so a record embedded in a value never matches. Used
 * only by repair: recovery never trusts data after a gap.
 */
public final class RecordSearch {

    private RecordSearch() {}

    /**
     * Returns the offset of the first valid record or sync marker, or {@code to} if there is none.
     *
     * @param from the start offset, which need not be a record boundary
     * @param to the end offset, capped at the file length
     * @param greatest the highest possible sequence; candidates above it are skipped
     * @throws IOException if the file cannot be read
     */
    public static long next(ReadableFile file, StoreId storeId, long segmentId, long from, long to, long greatest)
            throws IOException {
        long limit = Math.min(to, file.length());
        RecordWindow window = new RecordWindow();
        window.open(file, RecordFormat.maskSeed(storeId, segmentId), limit);
        for (long at = from; at + RecordFormat.HEADER_LENGTH <= limit; at++) {
            if (window.loadRaw(at, RecordFormat.HEADER_LENGTH)
                    && RecordFormat.sequence(window.buffer(), window.position(at)) <= greatest
                    && window.load(at) > 0) {
                return at;
            }
        }
        return to;
    }
}
