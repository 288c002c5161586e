package io.stave.engine.keydir.chronicle;

/**
 * The size that a map is made for. The library makes maps of the same layout for the same plan.
 *
 * @param entries the number of keys
 * @param averageKey their average length in bytes
 */
record Plan(long entries, double averageKey) {

    /** The least number of keys: some 20 KiB. */
    private static final long FEWEST = 256;

    /** For half as many keys again as there are now. */
    static Plan roomyFor(long keys, long keyBytes) {
        return new Plan(Math.max(FEWEST, keys + keys / 2), (double) keyBytes / keys);
    }

    /** The same plan for at least so many keys. */
    Plan atLeast(long keys) {
        return keys > entries ? new Plan(keys, averageKey) : this;
    }

    /** Whether so many keys with so many bytes in all are within the plan. */
    boolean holds(long keys, long keyBytes) {
        return keys <= entries && keyBytes <= entries * averageKey;
    }

    /** Whether a map for so few keys would be much smaller. */
    boolean isSparse(long keys) {
        return keys < entries / 4 && entries > FEWEST;
    }

    Plan doubled() {
        return new Plan(2 * entries, averageKey);
    }
}
