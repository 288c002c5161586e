package io.stave.engine.keydir;

import io.stave.engine.io.PerThread;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import org.agrona.collections.Int2IntHashMap;
import org.agrona.collections.Long2LongCounterMap;
import org.agrona.collections.LongLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A {@link SlotTable} as it was saved in the keydir image, searched in place until it has been copied into memory.
 *
 * <p>The records that it does not cover are <i>replayed</i> into its stripe. For each key, the saved slot and the
 * newest replayed record combine as follows (I17):
 *
 * <ol>
 *   <li>A record above the watermark wins.
 *   <li>Otherwise, a key without a slot is absent, and a slot in a known segment stands.
 *   <li>A slot in any other segment gives way to the replayed record, which is its copy. Without one, a merge has
 *       dropped the key.
 * </ol>
 *
 * <p>Immutable and thread-safe.
 */
public final class SavedTable {

    /** Small enough that each lookup can verify the block that it searches. */
    public static final int BLOCK_LENGTH = 512;

    public static final int BLOCK_SLOTS = BLOCK_LENGTH / TableSizing.SLOT;

    private static final int SLOT = TableSizing.SLOT;
    private static final int UNKNOWN = -1;
    private static final PerThread<byte[]> BLOCK = new PerThread<>(() -> new byte[BLOCK_LENGTH]);
    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    /** The source of a table's slots. */
    @FunctionalInterface
    public interface Blocks {
        /** Copies and verifies a block. Slots past the end of the table are empty. */
        void read(int index, byte[] into) throws IOException;

        /** Like {@link #read}, for a block whose neighbors are not needed. */
        default void readRandom(int index, byte[] into) throws IOException {
            read(index, into);
        }
    }

    private final Blocks blocks;
    private final int blockCount;
    private final TableShape shape;
    private final long watermark;
    private final Int2IntHashMap segmentIndexes;
    private final boolean[] known;

    /**
     * Creates a table that reflects every write up to {@code watermark}, and possibly later ones.
     *
     * @param segmentIndexes numbers the store's segments by handle, and gives -1 for any other. All tables share it
     * @param known by that number, whether the store already had the segment when the table was saved
     */
    public SavedTable(Blocks blocks, TableShape shape, long watermark, Int2IntHashMap segmentIndexes, boolean[] known) {
        this.blocks = blocks;
        this.blockCount = blockCount(shape);
        this.shape = shape;
        this.watermark = watermark;
        this.segmentIndexes = segmentIndexes;
        this.known = known;
    }

    public static int blockCount(TableShape shape) {
        return (shape.slots() + BLOCK_SLOTS - 1) / BLOCK_SLOTS;
    }

    public TableShape shape() {
        return shape;
    }

    /** Reads every block, and throws if one is damaged. */
    public void verify() throws IOException {
        byte[] block = BLOCK.get();
        for (int index = 0; index < blockCount; index++) {
            blocks.read(index, block);
        }
    }

    /** Returns the sequence above which the records of a segment must be replayed. */
    public long replayAfter(int segment) {
        return knows(segment) ? watermark : -1;
    }

    private boolean knows(int segment) {
        return knownIndex(segment) != UNKNOWN;
    }

    private int knownIndex(int segment) {
        int index = segmentIndexes.get(segment);
        return index >= 0 && known[index] ? index : UNKNOWN;
    }

    private boolean isAboveWatermark(long order) {
        return RecordOrder.sequence(order) > watermark;
    }

    /** Looks up a key, given its newest replayed record. If it has none, {@code order} is {@link RecordOrder#NONE}. */
    boolean find(long high, int low, long order, int segment, long packed, Location out) throws IOException {
        if (!isAboveWatermark(order)) {
            byte[] block = BLOCK.get();
            int at = search(high, low, block);
            if (at < 0) {
                return false;
            }
            if (knows(segment(block, at))) {
                out.set(segment(block, at), packed(block, at));
                return true;
            }
        }
        if (RecordOrder.isTombstone(order)) {
            return false;
        }
        out.set(segment, packed);
        return true;
    }

    /** Returns the offset of a fingerprint's slot in {@code block}, into which it is read, or -1. */
    private int search(long high, int low, byte[] block) throws IOException {
        int home = SlotTable.homeSlot(high, shape.homes());
        int at = home % BLOCK_SLOTS * SLOT;
        for (int index = home / BLOCK_SLOTS; index < blockCount; index++) {
            blocks.readRandom(index, block);
            for (; at < BLOCK_SLOTS * SLOT; at += SLOT) {
                long there = high(block, at);
                if (there == high && low(block, at) == low) {
                    return at;
                }
                if (there == 0 || there > high) {
                    return -1;
                }
            }
            at = 0;
        }
        return -1;
    }

    private static long high(byte[] block, int at) {
        return (long) LONG.get(block, at);
    }

    private static int low(byte[] block, int at) {
        return (int) (long) LONG.get(block, at + Long.BYTES);
    }

    private static int segment(byte[] block, int at) {
        return (int) ((long) LONG.get(block, at + Long.BYTES) >>> Integer.SIZE);
    }

    private static long packed(byte[] block, int at) {
        return (long) LONG.get(block, at + 2 * Long.BYTES);
    }

    /** Combines this table with the replayed records in one pass, which works because both are sorted. */
    final class Restoration {

        private final SlotTable replayed;
        private final SlotTable target;
        private final long[] savedBytes = new long[known.length];
        private final Long2LongCounterMap corrections = new Long2LongCounterMap(0);

        // The next replayed record.
        private int cursor = -SLOT;
        private long cursorHigh;

        private int nextSlot;
        private int keys;

        /** {@code target} must be empty. */
        Restoration(SlotTable replayed, SlotTable target) {
            this.replayed = replayed;
            this.target = target;
        }

        /** Fills the target, and returns false if it was too small. */
        boolean run() throws IOException {
            advance();
            byte[] block = BLOCK.get();
            for (int index = 0; index < blockCount; index++) {
                blocks.read(index, block);
                takeBlock(block);
            }
            while (cursor >= 0) {
                takeReplayed();
            }
            return nextSlot <= target.slots;
        }

        private void takeBlock(byte[] block) {
            for (int at = 0; at < BLOCK_SLOTS * SLOT; at += SLOT) {
                long high = high(block, at);
                if (high != 0) {
                    while (cursorHigh < high) {
                        takeReplayed();
                    }
                    takeSaved(high, low(block, at), segment(block, at), packed(block, at));
                }
            }
        }

        private void takeSaved(long high, int low, int segment, long packed) {
            int at = cursorHigh == high ? replayed.search(high, low) : -1;
            long order = at < 0 ? RecordOrder.NONE : replayed.sequence(at);
            if (isAboveWatermark(order)) {
                return; // takeReplayed decides
            }
            int index = knownIndex(segment);
            if (index != UNKNOWN) {
                savedBytes[index] += Location.length(packed);
                append(high, low, segment, packed);
            } else if (!RecordOrder.isTombstone(order)) {
                corrections.getAndAdd(replayed.segment(at), Location.length(replayed.packed(at)));
                append(high, low, replayed.segment(at), replayed.packed(at));
            }
        }

        private void takeReplayed() {
            long order = replayed.sequence(cursor);
            if (!RecordOrder.isTombstone(order)) {
                if (isAboveWatermark(order)) {
                    append(cursorHigh, replayed.low(cursor), replayed.segment(cursor), replayed.packed(cursor));
                } else {
                    corrections.getAndAdd(replayed.segment(cursor), -Location.length(replayed.packed(cursor)));
                }
            }
            advance();
        }

        private void advance() {
            cursor = replayed.nextOccupied(cursor + SLOT);
            cursorHigh = cursor < 0 ? Long.MAX_VALUE : replayed.high(cursor);
        }

        private void append(long high, int low, int segment, long packed) {
            int slot = Math.max(nextSlot, SlotTable.homeSlot(high, target.homes));
            if (slot < target.slots) {
                target.set(slot * SLOT, high, low, segment, packed, 0);
            }
            nextSlot = slot + 1;
            keys++;
        }

        int keys() {
            return keys;
        }

        /**
         * Undoes the accounting of a key that was written during the run, which gave it the location {@code restored}.
         */
        void superseded(long high, int low, @Nullable Location restored) {
            if (restored != null) {
                corrections.getAndAdd(restored.segment, -restored.length);
            }
            int at = replayed.search(high, low);
            if (at >= 0 && !RecordOrder.isTombstone(replayed.sequence(at))) { // the writer has subtracted this one
                corrections.getAndAdd(replayed.segment(at), Location.length(replayed.packed(at)));
            }
        }

        /** Reports by how much the live bytes of each segment differ from those of its replayed records. */
        void reportLiveBytes(LongLongConsumer bySegment) {
            segmentIndexes.forEachInt((segment, index) -> bySegment.accept(segment, savedBytes[index]));
            corrections.forEach(bySegment);
        }
    }
}
