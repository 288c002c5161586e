package io.stave.engine.format.segment;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Searches for sync markers after an invalid record. Record boundaries are unknown there, so it tries every byte
 * offset.
 *
 * <p>A sync marker proves that everything before its offset was synced, so an invalid record there is corruption, not a
 * torn write (I4). Checksums are position-dependent ({@link ChecksumMask}), so a marker embedded in a value never
 * matches.
 */
public final class SyncMarkerSearch {

    private static final int LENGTH = RecordFormat.SYNC_MARKER_LENGTH;

    /** {@link #furthestBeforeZeros} treats a run of this many zeros as the end of the data. */
    private static final int FINAL_ZEROS = 1024 * 1024;

    private SyncMarkerSearch() {}

    /**
     * Returns the highest offset recorded by a sync marker in [{@code from}, {@code to}), or 0 if there is none.
     *
     * @param from the start offset, which need not be a record boundary
     * @param to the end offset, capped at the file length
     * @throws IOException if the file cannot be read
     */
    public static long furthest(ReadableFile file, StoreId storeId, long segmentId, long from, long to)
            throws IOException {
        return furthest(file, storeId, segmentId, from, to, false);
    }

    /**
     * Like {@code furthest}, but stops after {@value #FINAL_ZEROS} zero bytes to avoid reading all of a writer's
     * preallocated space.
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

    /** Whether the window holds only zeros from {@code at} onward. */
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

    /** Returns the offset recorded by the sync marker at {@code position}, or 0 if there is no valid marker there. */
    private static long synced(ByteBuffer buffer, int position, long at, long seed) {
        if (RecordFormat.kind(buffer, position) != RecordKind.SYNC_MARKER) {
            return 0;
        }
        long synced = RecordFormat.sequence(buffer, position);
        boolean possible = synced <= at && RecordFormat.hasValidHeader(buffer, position);
        return possible && RecordFormat.verify(buffer, position, LENGTH, ChecksumMask.at(seed, at)) ? synced : 0;
    }
}
