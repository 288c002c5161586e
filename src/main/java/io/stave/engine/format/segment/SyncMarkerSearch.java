package io.stave.engine.format.segment;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Searches for sync markers behind something that is not a record, at each byte, because nothing tells where the next
 * record begins.
 *
 * <p>A sync marker proves that everything below its offset was forced, so that damage there is corruption and no torn
 * write (I4). The checksum depends on the place ({@link ChecksumMask}), so the copy of a sync marker in a value is
 * never taken for one.
 */
public final class SyncMarkerSearch {

    private static final int LENGTH = RecordFormat.SYNC_MARKER_LENGTH;

    /** A run of zeros of this length is treated as the end of the data by {@link #furthestBeforeZeros}. */
    private static final int FINAL_ZEROS = 1024 * 1024;

    private SyncMarkerSearch() {}

    /**
     * Returns the largest offset that a sync marker in [{@code from}, {@code to}) vouches for, or 0 if there is none.
     *
     * @param from where to begin, at any byte
     * @param to where to end, at the latest at the end of the file
     * @throws IOException if the file cannot be read
     */
    public static long furthest(ReadableFile file, StoreId storeId, long segmentId, long from, long to)
            throws IOException {
        return furthest(file, storeId, segmentId, from, to, false);
    }

    /**
     * Searches in the same way, but ends after {@value #FINAL_ZEROS} bytes of zeros, so that it need not read the zeros
     * that a writer has written ahead.
     *
     * @throws IOException if the file cannot be read
     */
    public static long furthestBeforeZeros(ReadableFile file, StoreId storeId, long segmentId, long from)
            throws IOException {
        return furthest(file, storeId, segmentId, from, file.length(), true);
    }

    private static long furthest(
            ReadableFile file, StoreId storeId, long segmentId, long from, long to, boolean zerosEnd)
            throws IOException {
        long seed = RecordFormat.maskSeed(storeId, segmentId);
        long limit = Math.min(to, file.length());
        FileWindow window = new FileWindow();
        window.open(file, limit);
        long furthest = 0;
        long at = Math.max(from, SegmentHeader.LENGTH);
        long zerosFrom = at;
        while (!(zerosEnd && at + LENGTH - zerosFrom > FINAL_ZEROS) && window.load(at, LENGTH)) {
            long last = Math.min(window.end(), limit) - LENGTH;
            if (zeros(window, at)) {
                at = last + 1;
                continue;
            }
            zerosFrom = window.end();
            for (; at <= last; at++) {
                furthest = Math.max(furthest, synced(window.buffer(), window.position(at), at, seed));
            }
        }
        return furthest;
    }

    /** Whether everything in the window is zero from {@code at} on. */
    private static boolean zeros(FileWindow window, long at) {
        ByteBuffer buffer = window.buffer();
        int end = window.position(window.end());
        for (int i = window.position(at); i < end; i++) {
            if (buffer.get(i) != 0) {
                return false;
            }
        }
        return true;
    }

    /** Returns the offset synced by what lies at {@code position}, or 0 if that is no sync marker. */
    private static long synced(ByteBuffer buffer, int position, long at, long seed) {
        if (RecordFormat.kind(buffer, position) != RecordFormat.SYNC_MARKER) {
            return 0;
        }
        long synced = RecordFormat.sequence(buffer, position);
        boolean possible = synced <= at
                && RecordFormat.legal(
                        RecordFormat.SYNC_MARKER,
                        RecordFormat.flags(buffer, position),
                        synced,
                        RecordFormat.keyLength(buffer, position),
                        RecordFormat.valueLength(buffer, position));
        return possible && RecordFormat.verify(buffer, position, LENGTH, ChecksumMask.at(seed, at)) ? synced : 0;
    }
}
