package io.stave.engine.format.segment;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;

/**
 * Searches for the next record behind damage at each byte, because nothing tells where it begins. The checksum depends
 * on the place ({@link io.stave.engine.io.ChecksumMask}), so the copy of a record in a value is never taken for one.
 * Only repairs use this: no recovery trusts what lies behind a gap.
 */
public final class RecordSearch {

    private RecordSearch() {}

    /**
     * Returns the offset of the first record or sync marker that verifies, or {@code to} if there is none.
     *
     * @param from where to begin, at any byte
     * @param to where to end, at the latest at the end of the file
     * @param greatest the largest possible sequence: bytes that claim a larger one are skipped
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
