package io.stave.engine.common;

/**
 * Moving averages of read latency with and without a running merge, sampled on one in 1,024 reads per thread.
 *
 * <p>Readers never block here (I11). The averages are volatile and updated without a lock, so one of two concurrent
 * samples may be lost. Samples are rare enough that neither this nor the write to a shared cache line matters.
 */
public final class ReadLatency {

    /** The minimum number of samples for a meaningful average. */
    private static final int MIN_SAMPLES = 16;

    /** Each sample moves the average by 1/N of the difference. */
    private static final int SMOOTHING = 16;

    /** Samples are capped at this multiple of the average, to limit the effect of JVM pauses. */
    private static final int MAX_OUTLIER_FACTOR = 16;

    private final Average quiet = new Average();
    private final Average busy = new Average();
    private volatile boolean merging;

    /** The number of samples taken during merges; may slightly undercount. */
    private volatile long busySamples;

    /** Deliberately updated without a lock. */
    private static final class Average {
        private volatile double nanos;
        private volatile int count;

        void add(long sample) {
            double average = nanos;
            int n = count;
            if (n < MIN_SAMPLES) {
                nanos = (average * n + sample) / (n + 1);
                count = n + 1;
            } else {
                nanos = average + (Math.min((double) sample, MAX_OUTLIER_FACTOR * average) - average) / SMOOTHING;
            }
        }
    }

    /** Records the latency of a read. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // a lost sample is harmless
    public void add(long nanos) {
        if (merging) {
            busy.add(nanos);
            busySamples = busySamples + 1;
        } else {
            quiet.add(nanos);
        }
    }

    /** The approximate number of samples taken during merges. */
    public long busySamples() {
        return busySamples;
    }

    /** Sets whether a merge is running. */
    public void merging(boolean now) {
        merging = now;
    }

    /** The factor by which merges increase read latency, or 1 if unknown. */
    public double slowdown() {
        if (quiet.count < MIN_SAMPLES || busy.count < MIN_SAMPLES || quiet.nanos <= 0) {
            return 1;
        }
        return busy.nanos / quiet.nanos;
    }
}
