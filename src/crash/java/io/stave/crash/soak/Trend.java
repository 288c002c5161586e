package io.stave.crash.soak;

import java.util.Arrays;

/**
 * Summarizes a series of samples to decide whether it grows. The first quarter is a warm-up and is ignored. The rest is
 * split into three periods, which are compared by quantiles, so that outliers have no effect.
 *
 * @param early the median of the first period
 * @param middle the median of the second
 * @param late the median of the third
 * @param gap how far the lower quartile of the third period is above the upper quartile of the first
 */
record Trend(double early, double middle, double late, double gap) {

    /** With fewer than five samples per period, a quartile would be an extreme value. */
    static final int MIN_SAMPLES = 20;

    static Trend of(double[] samples) {
        if (samples.length < MIN_SAMPLES) {
            throw new IllegalArgumentException(
                    "a trend needs at least " + MIN_SAMPLES + " samples, got " + samples.length);
        }
        double[] early = period(samples, 1);
        double[] late = period(samples, 3);
        return new Trend(
                quartile(early, 2),
                quartile(period(samples, 2), 2),
                quartile(late, 2),
                quartile(late, 1) - quartile(early, 3));
    }

    /**
     * Whether the series grows by more than the tolerance. The gap rules out noise and sawtooth patterns. Each period
     * must also be above the one before, which rules out a single step, such as a table that was resized or a machine
     * that became busy.
     */
    boolean rises(double tolerance) {
        return gap > tolerance && Math.min(middle - early, late - middle) > (late - early) / 5;
    }

    private static double[] period(double[] samples, int quarter) {
        return Arrays.stream(samples, quarter * samples.length / 4, (quarter + 1) * samples.length / 4)
                .sorted()
                .toArray();
    }

    private static double quartile(double[] sorted, int quartile) {
        return sorted[Math.round(quartile * (sorted.length - 1) / 4f)];
    }
}
