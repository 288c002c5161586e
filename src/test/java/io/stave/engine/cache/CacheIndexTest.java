package io.stave.engine.cache;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.junit.jupiter.api.Test;

/** A reader counts its access without a lock, so the writer may have changed the slot or reused its page. */
class CacheIndexTest {

    private static final int PAGE = 512;
    private static final long HASH = 0x1234_5678_9BL << CacheIndex.HASH_SHIFT;

    private final Chunk page = new Chunk(
            ByteBuffer.allocateDirect(2 * PAGE).alignedSlice(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN), 0, 0);
    private final CacheIndex index = new CacheIndex(new Chunk[] {page}, PAGE, CacheIndex.MIN_SLOTS);

    @Test
    void accessToARemovedKeyLeavesItsSlotEmpty() {
        index.insert(CacheIndex.slot(HASH, 0, 0));
        int at = index.find(HASH);
        index.remove(at);

        index.touch(at, index.get(at));

        assertArrayEquals(new long[0], index.toArray());
    }

    @Test
    void lateAccessLeavesTheEntryThatHasReplacedItsSlot() {
        byte[] record = new byte[8];
        long slot = CacheIndex.slot(HASH, 0, record.length);
        index.insert(slot);
        int at = index.find(HASH);
        page.write(at * Long.BYTES, HASH, 1, record);

        index.touch(at, slot);

        assertTrue(page.read(at * Long.BYTES, HASH, 1, new byte[record.length], record.length));
    }
}
