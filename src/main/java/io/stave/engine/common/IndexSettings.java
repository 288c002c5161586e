package io.stave.engine.common;

import io.stave.engine.lock.Platform;
import java.util.function.LongSupplier;

/**
 * The settings of what accelerates a store's scans, which only tests change. A threshold of {@code Integer.MAX_VALUE}
 * turns its accelerator off.
 *
 * @param leafKeys the maximum number of keys in a leaf of the range index
 * @param clock times seeks and fills, in nanoseconds. If it stands still, every scan but the first fills leaves
 * @param fillMisses the number of scans that must miss the index before it is filled in bulk
 * @param viewSeeks the fixed cost of building the sorted view, in seeks
 * @param deadEntries the number of entries that a stretch of dead keys must cost a scan to be remembered. The ranges of
 *     drops and of the summary always are
 * @param locations whether leaves remember where their records are
 */
public record IndexSettings(
        IndexMemory memory,
        int leafKeys,
        LongSupplier clock,
        int fillMisses,
        int viewSeeks,
        int deadEntries,
        boolean locations) {

    /** A program with fewer scans gains nothing. They also warm up the merge of runs, which the fill uses too. */
    private static final int FILL_MISSES = 1024;

    private static final int VIEW_SEEKS = 1 << 14;

    /** Fewer are cheaper to scan than to remember. */
    private static final int DEAD_ENTRIES = 32;

    public static final IndexSettings DEFAULT = new IndexSettings(IndexMemory.OF_PROCESS, 64, Platform::nanoTime);

    public IndexSettings(IndexMemory memory, int leafKeys, LongSupplier clock) {
        this(memory, leafKeys, clock, FILL_MISSES, VIEW_SEEKS, DEAD_ENTRIES, true);
    }
}
