package io.stave.engine.query.range;

/**
 * Predicts how many entries a scan will read, since applications repeat their page size. The prediction is the minimum
 * of the last few scans, so a wrong one wastes only a fraction of what those have read. Not thread-safe.
 */
final class ScanLengths {

    private static final int HISTORY = 4;

    private final long[] lengths = new long[HISTORY];
    private int current;

    /** Starts counting a new scan, and returns its predicted length. */
    long start() {
        long shortest = Long.MAX_VALUE;
        for (long length : lengths) {
            shortest = Math.min(shortest, length);
        }
        current = (current + 1) % HISTORY;
        lengths[current] = 0;
        return shortest;
    }

    void countEntry() {
        lengths[current]++;
    }
}
