package io.stave.compare.result;

import java.util.Arrays;
import java.util.Collection;

/**
 * A summary of repeated measurements.
 *
 * @param median the median
 * @param min the minimum
 * @param max the maximum
 * @param count the number of measurements
 */
public record Spread(double median, double min, double max, int count) {
    /** {@return the spread of at least one value} */
    public static Spread of(Collection<Double> values) {
        if (values.isEmpty()) {
            throw new IllegalArgumentException("nothing was measured");
        }
        double[] sorted =
                values.stream().mapToDouble(Double::doubleValue).sorted().toArray();
        if (Arrays.stream(sorted).anyMatch(Double::isNaN)) {
            throw new IllegalArgumentException("value is not a number");
        }
        int middle = sorted.length / 2;
        double median = sorted.length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
        return new Spread(median, sorted[0], sorted[sorted.length - 1], sorted.length);
    }
}
