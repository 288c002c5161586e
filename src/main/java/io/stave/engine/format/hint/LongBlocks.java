package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The blocks of long keys that were read last, of all hints in this process. Whoever merges many runs needs the key of
 * each again and again; held there, long keys would take the heap that other walks need.
 */
final class LongBlocks {

    /** The bytes of all blocks that are kept. */
    private static final long MOST = Math.min(64L << 20, Runtime.getRuntime().maxMemory() / 16);

    /** By when they were used, the latest last. Guarded by itself, as is the sum of their bytes. */
    private static final Map<Place, HintBlock> BLOCKS = new LinkedHashMap<>(16, 0.75F, true);

    private static long bytes;

    private static final AtomicReference<@Nullable ByteBuffer> SPARE = new AtomicReference<>();

    private record Place(SortedHint hint, long offset) {}

    private LongBlocks() {}

    /** Whether a block of so many bytes is kept here. */
    static boolean isLong(int length) {
        return length > 2 * HintFormat.USUAL_BLOCK;
    }

    static @Nullable HintBlock get(SortedHint hint, long offset) {
        synchronized (BLOCKS) {
            return BLOCKS.get(new Place(hint, offset));
        }
    }

    static void put(SortedHint hint, HintBlock block) {
        synchronized (BLOCKS) {
            HintBlock before = BLOCKS.put(new Place(hint, block.offset()), block);
            bytes += block.bytes().capacity()
                    - (before == null ? 0 : before.bytes().capacity());
            Iterator<HintBlock> oldest = BLOCKS.values().iterator();
            while (bytes > MOST) {
                bytes -= oldest.next().bytes().capacity();
                oldest.remove();
            }
        }
    }

    /** Returns memory for any block, for who reads several but needs one at a time. */
    static ByteBuffer takeSpare() {
        ByteBuffer spare = SPARE.getAndSet(null);
        return spare == null ? ByteBuffer.allocate(HintFormat.MAX_BLOCK).order(ByteOrder.LITTLE_ENDIAN) : spare;
    }

    static void giveSpare(ByteBuffer spare) {
        SPARE.set(spare);
    }

    /** Drops the blocks of a hint. */
    static void forget(SortedHint hint) {
        synchronized (BLOCKS) {
            BLOCKS.entrySet().removeIf(entry -> {
                boolean drops = entry.getKey().hint == hint;
                bytes -= drops ? entry.getValue().bytes().capacity() : 0;
                return drops;
            });
        }
    }
}
