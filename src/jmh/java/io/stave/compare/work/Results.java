package io.stave.compare.work;

import java.util.Map;
import java.util.TreeMap;
import org.HdrHistogram.Histogram;

/** The named results of a workload. Times are in seconds unless the name says otherwise. */
public final class Results {
    /** Operations per second, the metric used for ratios. */
    public static final String RATE = "opsPerSecond";

    /** The share of the measured time for which the JIT compiler was busy. */
    public static final String COMPILING_SHARE = "compilingShare";

    /** How long the workload waited for the JIT compiler. */
    public static final String WARM_UP_SECONDS = "warmUpSeconds";

    /** The rate of a load's first puts in a new JVM. */
    public static final String COLD_RATE = "cold." + RATE;

    private static final double NANOS = 1e9;
    private static final double MICROS = 1e3;

    private final Map<String, Double> byName = new TreeMap<>();

    /** {@return the name of the {@link #COMPILING_SHARE} that accompanies a rate} */
    public static String compilingShareOf(String rate) {
        return rate + "." + COMPILING_SHARE;
    }

    /** {@return the seconds since a reading of {@link System#nanoTime}} */
    public static double secondsSince(long start) {
        return (System.nanoTime() - start) / NANOS;
    }

    /** Sets one result. */
    public Results set(String name, double value) {
        byName.put(name, value);
        return this;
    }

    /** Sets several results. */
    public Results setAll(Map<String, Double> figures) {
        byName.putAll(figures);
        return this;
    }

    /** Sets the rate from an operation count and a duration. */
    public Results rate(long operations, long nanos) {
        return set(RATE, operations * NANOS / nanos).set("operations", operations);
    }

    /** Sets latency quantiles in microseconds from a histogram of nanoseconds, unless it is empty. */
    public Results latency(String prefix, Histogram histogram) {
        if (histogram.getTotalCount() > 0) {
            set(prefix + "P50Micros", histogram.getValueAtPercentile(50) / MICROS);
            set(prefix + "P99Micros", histogram.getValueAtPercentile(99) / MICROS);
            set(prefix + "P999Micros", histogram.getValueAtPercentile(99.9) / MICROS);
            set(prefix + "MaxMicros", histogram.getMaxValue() / MICROS);
            set(prefix + "Count", histogram.getTotalCount());
        }
        return this;
    }

    /** {@return all results} */
    public Map<String, Double> all() {
        return byName;
    }
}
