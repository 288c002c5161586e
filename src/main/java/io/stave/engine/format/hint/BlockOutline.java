package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Divides a verified hint block into slices of whole entries, so that a later seek copies and verifies an eighth of the
 * block. An outline exists only in memory and fills one cache line, with a word per slice:
 *
 * <pre>
 *   63                   48 47                  32 31                     0
 *  +-----------------------+----------------------+------------------------+
 *  | rank of the first key | offset in the block  | CRC32C of the slice    |
 *  +-----------------------+----------------------+------------------------+
 * </pre>
 *
 * <p>Threads share outlines through a zeroed table, without locks. No word is zero and all threads compute the same
 * words, so an outline is complete if it has no zero word. An instance is one thread's copy.
 */
final class BlockOutline {

    /** See {@link HintIndex#rank}. */
    static final int RANK_BITS = 16;

    private static final int SLICES = 8;
    static final int BYTES = SLICES * Long.BYTES;

    private static final int RANK_SHIFT = Long.SIZE - RANK_BITS;
    private static final int OFFSET_MASK = 0xFFFF;

    /** Fills the outline of a block with fewer slices. */
    private static final long UNUSED = -1;

    private final long[] words = new long[SLICES];

    /** Computes the outline of the verified block at a fence. */
    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    void compute(ByteBuffer block, HintIndex index, int run, int fence) {
        int end = HintFormat.BLOCK_HEADER_LENGTH + HintFormat.payloadLength(block, 0);
        Arrays.fill(words, UNUSED);
        int at = HintFormat.BLOCK_HEADER_LENGTH;
        for (int slice = 0; at < end; slice++) {
            int start = at;
            int target = start + (end - start) / (SLICES - slice);
            do {
                at = HintFormat.entryEnd(block, at);
            } while (at < target || (at >= OFFSET_MASK && at < end));
            int keyAt = HintFormat.keyPosition(start, HintFormat.flags(block, start));
            long rank = index.rank(run, fence, block.array(), keyAt, HintFormat.keyLength(block, start));
            long checksum = Integer.toUnsignedLong(HintFormat.checksum(block, start, at - start));
            words[slice] = rank << RANK_SHIFT | (long) start << Integer.SIZE | checksum;
        }
    }

    /** Copies an outline out of the table, and returns whether it is complete. */
    boolean load(ByteBuffer table, int fence) {
        boolean complete = true;
        for (int i = 0; i < SLICES; i++) {
            words[i] = table.getLong(fence * BYTES + i * Long.BYTES);
            complete &= words[i] != 0;
        }
        return complete;
    }

    void store(ByteBuffer table, int fence) {
        for (int i = 0; i < SLICES; i++) {
            table.putLong(fence * BYTES + i * Long.BYTES, words[i]);
        }
    }

    boolean isLast(int slice) {
        return slice == SLICES - 1 || words[slice + 1] == UNUSED;
    }

    int last() {
        int slice = 0;
        while (!isLast(slice)) {
            slice++;
        }
        return slice;
    }

    /** Returns the last slice whose first key has a lower rank, or the first slice. */
    int before(int rank) {
        int slice = 0;
        for (int i = 1; i < SLICES; i++) {
            slice += ((int) (words[i] >>> RANK_SHIFT) - rank) >>> 31; // 1 if lower, without a branch to mispredict
        }
        return slice;
    }

    int offset(int slice) {
        return (int) (words[slice] >>> Integer.SIZE) & OFFSET_MASK;
    }

    int checksum(int slice) {
        return (int) words[slice];
    }
}
