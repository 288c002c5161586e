package io.stave.engine.common;

import io.stave.engine.lock.Platform;
import java.util.function.LongSupplier;

/**
 * The settings of a store's range index, which only tests change.
 *
 * @param leafKeys the maximum number of keys in a leaf
 * @param clock times seeks and fills, in nanoseconds. If it stands still, every scan but the first fills leaves
 * @param fillMisses the number of scans that must miss the index before it is filled in bulk
 * @param viewSeeks the fixed cost of building the sorted view, in seeks
 */
public record IndexSettings(IndexMemory memory, int leafKeys, LongSupplier clock, int fillMisses, int viewSeeks) {

    public static final IndexSettings DEFAULT = new IndexSettings(IndexMemory.OF_PROCESS, 64, Platform::nanoTime);

    /** For simulations, which must not depend on timing. */
    public static final IndexSettings EAGER = new IndexSettings(IndexMemory.OF_PROCESS, 8, () -> 0);

    /** A program with fewer scans gains nothing. They also warm up the merge of runs, which the fill uses too. */
    public IndexSettings(IndexMemory memory, int leafKeys, LongSupplier clock) {
        this(memory, leafKeys, clock, 1024, 1 << 14);
    }
}
