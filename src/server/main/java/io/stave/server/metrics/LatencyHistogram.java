package io.stave.server.metrics;

import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;

/** A latency histogram for one request type and outcome. */
public final class LatencyHistogram {

    private static final double SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long MIN_NANOS = TimeUnit.MICROSECONDS.toNanos(10);
    private static final int DECADES = 6;
    private static final double[] STEPS = {1, 1.5, 2, 3, 5, 7};

    /** The upper bounds of the buckets in nanoseconds, from 10 µs to 10 s. One more bucket holds the overflow. */
    private static final long[] LIMITS = new long[DECADES * STEPS.length + 1];

    static {
        long decade = MIN_NANOS;
        for (int i = 0; i < LIMITS.length; i++) {
            LIMITS[i] = (long) (decade * STEPS[i % STEPS.length]);
            decade *= i % STEPS.length == STEPS.length - 1 ? 10 : 1;
        }
    }

    private final LongAdder[] buckets = new LongAdder[LIMITS.length + 1];
    private final LongAdder nanos = new LongAdder();

    LatencyHistogram() {
        Arrays.setAll(buckets, i -> new LongAdder());
    }

    void add(long each, int times) {
        int bucket = 0;
        while (bucket < LIMITS.length && each > LIMITS[bucket]) {
            bucket++;
        }
        buckets[bucket].add(times);
        nanos.add(each * times);
    }

    /** {@return the count of each bucket since startup} */
    long[] counts() {
        return Arrays.stream(buckets).mapToLong(LongAdder::sum).toArray();
    }

    /**
     * {@return a latency quantile in milliseconds, or 0 if there were no requests}
     *
     * @param counts the count of each bucket
     * @param share the quantile, from 0 to 1
     */
    public static double millis(long[] counts, double share) {
        double wanted = Arrays.stream(counts).sum() * share;
        for (int i = 0; i < LIMITS.length && wanted > 0; i++) {
            if (counts[i] >= wanted) {
                long from = i == 0 ? 0 : LIMITS[i - 1];
                return (from + (LIMITS[i] - from) * wanted / counts[i]) / TimeUnit.MILLISECONDS.toNanos(1);
            }
            wanted -= counts[i];
        }
        return wanted > 0 ? (double) TimeUnit.NANOSECONDS.toMillis(LIMITS[LIMITS.length - 1]) : 0;
    }

    /** One bucket per power of ten is enough for Prometheus. */
    HistogramDataPointSnapshot snapshot(Labels labels) {
        ClassicHistogramBuckets.Builder decades = ClassicHistogramBuckets.builder();
        long count = 0;
        for (int i = 0; i < buckets.length; i++) {
            count += buckets[i].sum();
            boolean last = i == LIMITS.length;
            if (last || (i > 0 && i % STEPS.length == 0)) {
                decades.bucket(last ? Double.POSITIVE_INFINITY : LIMITS[i] / SECOND, count);
                count = 0;
            }
        }
        return HistogramDataPointSnapshot.builder()
                .labels(labels)
                .classicHistogramBuckets(decades.build())
                .sum(nanos.sum() / SECOND)
                .build();
    }
}
