package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A process-wide LRU cache of the oversized hint blocks that hold long keys. A merging iterator repeatedly needs the
 * current key of every run, and pinning one such block per run could exhaust the heap.
 */
final class LargeBlockCache {

    /** The cache capacity in bytes. */
    private static final long MAX_BYTES =
            Math.min(64L << 20, Runtime.getRuntime().maxMemory() / 16);

    /** In access order. Its monitor also guards {@code bytes}. */
    private static final Map<BlockKey, HintBlock> BLOCKS = new LinkedHashMap<>(16, 0.75F, true);

    private static long bytes;

    private static final AtomicReference<@Nullable ByteBuffer> SPARE = new AtomicReference<>();

    private record BlockKey(SortedHint hint, long offset) {}

    private LargeBlockCache() {}

    /** Whether a block of this length belongs in this cache. */
    static boolean isLong(int length) {
        return length > 2 * HintFormat.TARGET_BLOCK;
    }

    static @Nullable HintBlock get(SortedHint hint, long offset) {
        synchronized (BLOCKS) {
            return BLOCKS.get(new BlockKey(hint, offset));
        }
    }

    static void put(SortedHint hint, HintBlock block) {
        synchronized (BLOCKS) {
            HintBlock before = BLOCKS.put(new BlockKey(hint, block.offset()), block);
            bytes += block.bytes().capacity()
                    - (before == null ? 0 : before.bytes().capacity());
            Iterator<HintBlock> oldest = BLOCKS.values().iterator();
            while (bytes > MAX_BYTES) {
                bytes -= oldest.next().bytes().capacity();
                oldest.remove();
            }
        }
    }

    /** Returns a scratch buffer large enough for any block. */
    static ByteBuffer takeSpare() {
        ByteBuffer spare = SPARE.getAndSet(null);
        return spare == null ? ByteBuffer.allocate(HintFormat.MAX_BLOCK).order(ByteOrder.LITTLE_ENDIAN) : spare;
    }

    static void returnSpare(ByteBuffer spare) {
        SPARE.set(spare);
    }

    /** Evicts all blocks of a hint file. */
    static void evict(SortedHint hint) {
        synchronized (BLOCKS) {
            BLOCKS.entrySet().removeIf(entry -> {
                boolean drops = entry.getKey().hint == hint;
                bytes -= drops ? entry.getValue().bytes().capacity() : 0;
                return drops;
            });
        }
    }
}
