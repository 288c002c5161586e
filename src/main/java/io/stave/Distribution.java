package io.stave;

/**
 * A summary of a histogram. The mean is exact; the percentiles and the maximum are upper bounds, at most 12.5% above
 * the true value.
 *
 * @param count the number of samples
 * @param mean the mean, or 0 if there are no samples
 * @param median the 50th percentile
 * @param p99 the 99th percentile
 * @param max the largest sample
 * @since 0.1
 */
public record Distribution(long count, double mean, long median, long p99, long max) {

    /** The empty distribution. */
    public static final Distribution NONE = new Distribution(0, 0, 0, 0, 0);
}
