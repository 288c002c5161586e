package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A verified block of a sorted hint in memory. Immutable.
 *
 * @param offset the offset of the block in the file
 * @param bytes the block, in an array
 * @param places where in the block each entry begins
 */
@SuppressWarnings("ArrayRecordComponent") // nobody compares blocks
record HintBlock(long offset, ByteBuffer bytes, int[] places) {

    /** Has no entry. */
    static final HintBlock NONE = new HintBlock(0, ByteBuffer.allocate(0), new int[0]);

    /** Finds the entries of a block whose checksum is right; null if they are not possible in this hint. */
    static @Nullable HintBlock of(long offset, ByteBuffer bytes, HintReader hint) {
        int place = HintFormat.BLOCK_HEADER_LENGTH;
        int end = place + HintFormat.payloadLength(bytes, 0);
        int count = HintFormat.blockEntries(bytes, 0);
        int[] places = new int[Math.max(0, Math.min(count, end))];
        for (int i = 0; i < places.length; i++) {
            places[i] = place;
            int length = hint.legalEntry(bytes, place, end);
            if (length == 0) {
                return null;
            }
            place += length;
        }
        return count > 0 && place == end ? new HintBlock(offset, bytes, places) : null;
    }

    /** Whether its keys are long. */
    boolean isLong() {
        return LongBlocks.isLong(bytes.capacity());
    }

    /** How many entries it has. */
    int count() {
        return places.length;
    }

    /** Compares the key of an entry with another one. */
    int compareKey(int index, byte[] key) {
        return HintFormat.compareKey(bytes, places[index], key);
    }

    /** The index of the first entry whose key is not smaller. */
    int firstFrom(byte[] key) {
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
