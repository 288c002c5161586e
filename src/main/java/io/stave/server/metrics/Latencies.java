package io.stave.server.metrics;

import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;

/** How many requests of one kind ended in one way, and how long they took. */
public final class Latencies {

    private static final double SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long LEAST = TimeUnit.MICROSECONDS.toNanos(10);
    private static final int DECADES = 6;
    private static final double[] STEPS = {1, 1.5, 2, 3, 5, 7};

    /** Up to how many nanoseconds the buckets go, from 10 µs to 10 s; one more has what took longer. */
    private static final long[] LIMITS = new long[DECADES * STEPS.length + 1];

    static {
        long decade = LEAST;
        for (int i = 0; i < LIMITS.length; i++) {
            LIMITS[i] = (long) (decade * STEPS[i % STEPS.length]);
            decade *= i % STEPS.length == STEPS.length - 1 ? 10 : 1;
        }
    }

    private final LongAdder[] buckets = new LongAdder[LIMITS.length + 1];
    private final LongAdder nanos = new LongAdder();

    Latencies() {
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

    /** {@return how many there were in each bucket since the start} */
    long[] counts() {
        return Arrays.stream(buckets).mapToLong(LongAdder::sum).toArray();
    }

    /**
     * {@return the time in milliseconds that a share of requests has not exceeded, or 0 if there were none}
     *
     * @param counts how many there were in each bucket
     * @param share of them, from 0 to 1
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

    /** For Prometheus a bucket for each power of ten is enough. */
    HistogramDataPointSnapshot snapshot(Labels labels) {
        ClassicHistogramBuckets.Builder decades = ClassicHistogramBuckets.builder();
        long count = 0;
        for (int i = 0; i < buckets.length; i++) {
            count += buckets[i].sum();
            boolean last = i == LIMITS.length;
            if (last || i > 0 && i % STEPS.length == 0) {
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
