package io.stave.engine.common;

import io.stave.engine.io.SpareMemory;
import java.util.function.LongUnaryOperator;

/**
 * How stores warm the page cache.
 *
 * @param misses the number of reads that must have waited for the disk before each round
 * @param pieceBytes how much is checked and read at a time
 * @param spareMemory see {@link SpareMemory}
 * @param queue shared by the stores of a process
 */
public record WarmUpSettings(int misses, int pieceBytes, LongUnaryOperator spareMemory, WarmUpQueue queue) {

    public static final WarmUpSettings DEFAULT =
            new WarmUpSettings(1000, 1 << 20, SpareMemory.SYSTEM, new WarmUpQueue());

    public static final WarmUpSettings OFF =
            new WarmUpSettings(0, DEFAULT.pieceBytes, DEFAULT.spareMemory, DEFAULT.queue);
}
