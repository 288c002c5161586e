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
 * @param cache the cache that gets {@link #cacheBytes}
 */
public record Settings(
        Mode mode, long keys, int keyBytes, int valueBytes, boolean crashed, long memoryBytes, Cache cache) {

    /** What a large cache holds. */
    public enum Cache {
        /** There is none, and the peer has its usual settings. */
        USUAL,
        RECORDS,
        /** Only RocksDB has one. */
        BLOCKS
    }

    /** With the peer's usual cache. */
    public Settings(Mode mode, long keys, int keyBytes, int valueBytes, boolean crashed, long memoryBytes) {
        this(mode, keys, keyBytes, valueBytes, crashed, memoryBytes, Cache.USUAL);
    }

    /** Without a memory limit. */
    public Settings(Mode mode, long keys, int keyBytes, int valueBytes, boolean crashed) {
        this(mode, keys, keyBytes, valueBytes, crashed, 0);
    }

    /** {@return the size of a large cache: 900 MiB of 2 GiB} */
    public long cacheBytes() {
        return memoryBytes * 900 / 2048;
    }
}
