package io.stave.engine.query.rangeindex;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Decides when leaves may be filled. Fills may take a third of the time that scans spend seeking in segments, and the
 * time that the index saves them. So a range that is scanned once pays little, a hot one is indexed after a few scans,
 * and a large one faster and faster. Thread-safe; a race only shifts a fill.
 */
public final class FillPacer {

    private static final int MISS_SHARE = 3;

    /** A fill that displaces other leaves may gain nothing, so it counts this many times. */
    private static final int EVICTION_FACTOR = 16;

    /** A bulk fill counts 1/N, so it may take 32 times as long as the misses. */
    private static final int BULK_DIVISOR = 32 * MISS_SHARE;

    /** Limits how long fills can go on at once, for example after a scan that had to sort a segment. */
    private static final long MAX_CREDIT_NANOS = 500_000;

    /** A longer fill has met a pause of its thread, which would otherwise prevent fills for thousands of scans. */
    private static final int MAX_MISSES_PER_FILL = 32;

    private final LongSupplier clock;
    private final AtomicLong credit = new AtomicLong();

    /** The typical time to the first key of a scan in the segments. */
    private volatile long missNanos;

    private final int bulkMisses;
    private final AtomicLong misses = new AtomicLong();

    // The largest size of the index before a fill, and the number of misses at which that is forgotten. Filler only.
    private long peakBytes;
    private long peakEnds;

    FillPacer(LongSupplier clock, int bulkMisses) {
        this.bulkMisses = bulkMisses;
        this.clock = clock;
    }

    public long now() {
        return clock.getAsLong();
    }

    /** Records a seek in the segments that began at {@code start}. */
    public void missed(long start) {
        long nanos = Math.min(now() - start, MAX_CREDIT_NANOS);
        missNanos = missNanos - missNanos / 8 + nanos / 8;
        earn(1 + nanos / MISS_SHARE);
        misses.incrementAndGet();
    }

    /** Records a scan that began in a leaf. */
    public void hit() {
        earn(missNanos);
    }

    private void earn(long nanos) {
        if (credit.get() < MAX_CREDIT_NANOS) { // a fully indexed store only reads the counter
            credit.addAndGet(nanos);
        }
    }

    public boolean mayFill() {
        return credit.get() > 0;
    }

    /**
     * Whether an index of this size may be filled in bulk. One that has shrunk may not, since a range that has to be
     * filled again and again gains nothing. It gets another chance each time the number of misses has doubled.
     */
    public boolean allowsBulk(long bytes) {
        long count = misses.get();
        if (count >= peakEnds) {
            peakEnds = 2 * count;
            peakBytes = 0;
        }
        peakBytes = Math.max(peakBytes, bytes);
        return count >= bulkMisses && bytes == peakBytes;
    }

    /** Whether too few scans have missed for a bulk fill. */
    public boolean isStarting() {
        return misses.get() < bulkMisses;
    }

    /** Charges for a fill that began at {@code start}. */
    public void filled(long start, boolean evicted, boolean bulk) {
        long nanos = (now() - start) / (bulk ? BULK_DIVISOR : 1);
        long limit = Math.max(MAX_CREDIT_NANOS, MAX_MISSES_PER_FILL * missNanos);
        credit.addAndGet(-Math.min(nanos, limit) * (evicted ? EVICTION_FACTOR : 1));
    }
}
