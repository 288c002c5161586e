package io.stave.compare.peer;

/**
 * The parameters that a peer is opened with.
 *
 * @param mode whether puts are fsynced
 * @param keys the expected key count, which some peers need in advance
 * @param keyBytes the length of every key
 * @param valueBytes the length of every value
 * @param crashed whether the last process to open the store was killed
 * @param memoryBytes the memory limit to size caches for, or 0 for none
 */
public record Settings(Mode mode, long keys, int keyBytes, int valueBytes, boolean crashed, long memoryBytes) {
    /** Without a memory limit. */
    public Settings(Mode mode, long keys, int keyBytes, int valueBytes, boolean crashed) {
        this(mode, keys, keyBytes, valueBytes, crashed, 0);
    }
}
