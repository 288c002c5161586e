package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * An immutable, verified block of a sorted hint file.
 *
 * @param offset the block's file offset
 * @param bytes the block, backed by an array
 * @param places the offset of each entry within the block
 */
@SuppressWarnings("ArrayRecordComponent") // blocks are never compared
record HintBlock(long offset, ByteBuffer bytes, int[] places) {

    static final HintBlock NONE = new HintBlock(0, ByteBuffer.allocate(0), new int[0]);

    /** Indexes the entries of a block whose checksum has passed. Returns null if they are invalid. */
    static @Nullable HintBlock of(long offset, ByteBuffer bytes, HintReader hint) {
        int place = HintFormat.BLOCK_HEADER_LENGTH;
        int end = place + HintFormat.payloadLength(bytes, 0);
        int count = HintFormat.blockEntries(bytes, 0);
        int[] places = new int[Math.max(0, Math.min(count, end))];
        for (int i = 0; i < places.length; i++) {
            places[i] = place;
            int length = hint.validEntryLength(bytes, place, end);
            if (length == 0) {
                return null;
            }
            place += length;
        }
        return count > 0 && place == end ? new HintBlock(offset, bytes, places) : null;
    }

    /** Whether the block is oversized because of long keys. */
    boolean isLong() {
        return LargeBlockCache.isLong(bytes.capacity());
    }

    int count() {
        return places.length;
    }

    /** Compares the key of an entry with {@code key}. */
    int compareKey(int index, byte[] key) {
        return HintFormat.compareKey(bytes, places[index], key);
    }

    /** Returns the index of the first entry whose key is at least {@code key}. */
    int lowerBound(byte[] key) {
        int low = 0;
        int high = places.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (compareKey(middle, key) < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
