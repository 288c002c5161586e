package io.stave.engine.common;

import java.util.function.LongSupplier;

/**
 * The settings of a store's range index, which only tests change.
 *
 * @param leafKeys the maximum number of keys in a leaf
 * @param clock times seeks and fills, in nanoseconds. If it stands still, every scan but the first fills leaves
 */
public record IndexSettings(IndexMemory memory, int leafKeys, LongSupplier clock) {

    public static final IndexSettings DEFAULT = new IndexSettings(IndexMemory.OF_PROCESS, 64, System::nanoTime);

    /** For simulations, which must not depend on timing. */
    public static final IndexSettings EAGER = new IndexSettings(IndexMemory.OF_PROCESS, 8, () -> 0);
}
