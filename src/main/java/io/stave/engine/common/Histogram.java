package io.stave.engine.common;

import io.stave.Distribution;
import io.stave.engine.lock.Mutex;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;

/**
 * A histogram of non-negative values, using {@link Buckets}. Adding is lock-free. A concurrent read may miss the latest
 * samples.
 */
public final class Histogram {

    private final AtomicLongArray counts = new AtomicLongArray(Buckets.COUNT);
    private final LongAdder sum = new LongAdder();
    private final Mutex mutex = new Mutex();

    /** The latest result, which an idle store asks for every second. */
    private Distribution latest = Distribution.NONE;

    private volatile boolean changed;

    public void add(long value) {
        counts.getAndIncrement(Buckets.of(value));
        sum.add(value);
        if (!changed) {
            changed = true;
        }
    }

    public Distribution distribution() {
        mutex.lock();
        try {
            if (changed) {
                changed = false;
                latest = compute();
            }
            return latest;
        } finally {
            mutex.unlock();
        }
    }

    private Distribution compute() {
        double total = sum.sum();
        long[] now = new long[Buckets.COUNT];
        long count = 0;
        int last = 0;
        for (int i = 0; i < now.length; i++) {
            now[i] = counts.get(i);
            count += now[i];
            last = now[i] > 0 ? i : last;
        }
        if (count == 0) {
            return Distribution.NONE;
        }
        long median = upTo(now, (count + 1) / 2);
        long p99 = upTo(now, count - count / 100);
        return new Distribution(count, total / count, median, p99, Buckets.last(last));
    }

    /** Returns the upper bound of the bucket that holds the {@code rank}th smallest value. */
    private static long upTo(long[] counts, long rank) {
        int i = 0;
        long seen = counts[0];
        while (seen < rank) {
            seen += counts[++i];
        }
        return Buckets.last(i);
    }
}
