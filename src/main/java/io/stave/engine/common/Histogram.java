package io.stave.engine.common;

import io.stave.Distribution;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;

/**
 * A histogram of non-negative values, using {@link Buckets}. It is lock-free, and a concurrent read may miss the latest
 * samples.
 */
public final class Histogram {

    private final AtomicLongArray counts = new AtomicLongArray(Buckets.COUNT);
    private final LongAdder sum = new LongAdder();

    /** The latest result. An idle store asks for it again and again. */
    private volatile Distribution latest = Distribution.NONE;

    public void add(long value) {
        sum.add(value); // first, so that a result for this count includes it
        counts.getAndIncrement(Buckets.of(value));
    }

    public Distribution distribution() {
        long count = 0;
        for (int i = 0; i < Buckets.COUNT; i++) {
            count += counts.get(i);
        }
        Distribution result = latest;
        if (result.count() != count) {
            result = compute();
            latest = result;
        }
        return result;
    }

    private Distribution compute() {
        long[] now = new long[Buckets.COUNT];
        long count = 0;
        int last = 0;
        for (int i = 0; i < now.length; i++) {
            now[i] = counts.get(i);
            count += now[i];
            last = now[i] > 0 ? i : last;
        }
        long median = upTo(now, (count + 1) / 2);
        long p99 = upTo(now, count - count / 100);
        return new Distribution(count, (double) sum.sum() / count, median, p99, Buckets.last(last));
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
