package io.stave.engine.read;

import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.agrona.collections.Hashing;
import org.jspecify.annotations.Nullable;

/**
 * Counts the records that reads take from their files, and estimates how many of those a cache of 1 GiB would have had.
 * It follows a sample of the records, and measures the time between two reads of one in bytes read.
 *
 * <p>Thread-safe. The sample is updated without synchronization, because a lost update only misjudges a read.
 */
final class DiskReads {

    private static final int SAMPLE_BITS = 10;

    /** Enough for the sample of a window with records of 128 bytes. They take 64 KiB. */
    private static final int CELL_BITS = 13;

    private static final int WINDOW = 1 << (30 - SAMPLE_BITS);

    private final LongAdder total = new LongAdder();
    private final AtomicLong repeated = new AtomicLong();
    private final AtomicLong sampledBytes = new AtomicLong();

    /** Each holds a hash of a location, and below it the low half of {@link #sampledBytes} after its last read. */
    private volatile long @Nullable [] cells;

    void count(long segment, int offset, int length) {
        total.increment();
        long hash = Hashing.hash((segment << Integer.SIZE) | offset) & 0xFFFF_FFFFL;
        if (hash >>> (Integer.SIZE - SAMPLE_BITS) != 0) {
            return;
        }
        long[] sample = cells;
        if (sample == null) {
            sample = new long[1 << CELL_BITS];
            cells = sample;
        }
        int at = (int) hash & (sample.length - 1);
        long cell = sample[at];
        int now = (int) sampledBytes.addAndGet(length);
        if (cell != 0 && cell >>> Integer.SIZE == hash && Integer.compareUnsigned(now - (int) cell, WINDOW) <= 0) {
            repeated.addAndGet(1 << SAMPLE_BITS);
        }
        sample[at] = (hash << Integer.SIZE) | Integer.toUnsignedLong(now);
    }

    long total() {
        return total.sum();
    }

    long repeated() {
        return repeated.get();
    }
}
