package io.stave.engine.format.segment;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Resynchronizes after a corrupt region by trying every byte offset for a valid record. Checksums are
 * position-dependent ({@link io.stave.engine.io.ChecksumMask}), so a record embedded in a value never matches. Recovery
 * never loads data after a gap.
 */
public final class RecordSearch {

    private static final int CHUNK = 64 << 10;

    private RecordSearch() {}

    /**
     * Returns the offset just past the last nonzero byte, which skips preallocated space, but at least {@code from}.
     */
    public static long dataEnd(ReadableFile file, long from) throws IOException {
        long length = file.length();
        ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(CHUNK, length));
        for (long end = length; end > from; end -= chunk.capacity()) {
            long start = Math.max(from, end - chunk.capacity());
            for (int i = file.read(chunk.clear(), start) - 1; i >= 0; i--) {
                if (chunk.get(i) != 0) {
                    return start + i + 1;
                }
            }
        }
        return from;
    }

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
