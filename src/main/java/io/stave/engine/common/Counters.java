package io.stave.engine.common;

import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * Operation counters since the store was opened. Contended counters are {@code LongAdder}s; those with a single writer
 * are {@code AtomicLong}s.
 */
public final class Counters {

    public final LongAdder hits = new LongAdder();
    public final LongAdder misses = new LongAdder();
    public final AtomicLong puts = new AtomicLong();
    public final AtomicLong deletes = new AtomicLong();
    public final AtomicLong batches = new AtomicLong();
    public final Histogram groupRecords = new Histogram();
    public final Histogram forceNanos = new Histogram();
    public final AtomicLong bytesWritten = new AtomicLong();
    public final AtomicLong merges = new AtomicLong();
    public final AtomicLong mergeBytesRead = new AtomicLong();
    public final AtomicLong mergeBytesWritten = new AtomicLong();

    public final AtomicLong warmUpBytes = new AtomicLong();

    /** The fills of a range index that is still growing toward its full size. */
    public final AtomicLong indexGrowth = new AtomicLong();

    public final TransactionCounters transactions = new TransactionCounters();

    /** Counts a published group. Write leader only. */
    public void committed(int records, int putRecords, int wholeBatches) {
        groupRecords.add(records);
        add(puts, putRecords);
        add(deletes, records - putRecords);
        add(batches, wholeBatches);
    }

    /** Counts bytes appended to the log. Write leader only. */
    public void appended(int bytes) {
        add(bytesWritten, bytes);
    }

    /** Avoids an atomic add, which a single writer does not need and which would slow down small puts. */
    private static void add(AtomicLong counter, long more) {
        counter.lazySet(counter.get() + more);
    }
}
