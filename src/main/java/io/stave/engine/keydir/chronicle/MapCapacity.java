package io.stave.engine.keydir.chronicle;

/**
 * The capacity that a map is created with. Equal capacities give identical map layouts.
 *
 * @param entries the number of keys
 * @param averageKey the average key length in bytes
 */
record MapCapacity(long entries, double averageKey) {

    /** The minimum capacity, which takes about 20 KiB. */
    private static final long MIN_ENTRIES = 256;

    /** Returns a capacity with 50% headroom. */
    static MapCapacity withHeadroom(long keys, long keyBytes) {
        return new MapCapacity(Math.max(MIN_ENTRIES, keys + keys / 2), (double) keyBytes / keys);
    }

    /** Returns this capacity, raised to at least {@code keys} entries. */
    MapCapacity atLeast(long keys) {
        return keys > entries ? new MapCapacity(keys, averageKey) : this;
    }

    /** Whether this many keys and key bytes fit. */
    boolean holds(long keys, long keyBytes) {
        return keys <= entries && keyBytes <= entries * averageKey;
    }

    /** Whether a map with this many keys is worth shrinking. */
    boolean isSparse(long keys) {
        return keys < entries / 4 && entries > MIN_ENTRIES;
    }

    MapCapacity doubled() {
        return new MapCapacity(2 * entries, averageKey);
    }
}
