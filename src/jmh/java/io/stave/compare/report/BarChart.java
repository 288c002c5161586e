package io.stave.compare.report;

import io.stave.compare.result.Spread;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The data of a bar chart, in panels that share their labels.
 *
 * @param title the heading
 * @param subtitle what the bars measure
 * @param moreIsBetter whether the longest bar comes first
 * @param labels the format of the values next to the bars
 * @param panels the bars by panel name and label; panels use the same labels where they have them
 */
record BarChart(
        String title,
        String subtitle,
        boolean moreIsBetter,
        java.util.function.DoubleFunction<String> labels,
        Map<String, Map<Bar, Spread>> panels) {

    /** A bar's peer, which determines its color, and its label. */
    record Bar(String peer, String label) {}

    BarChart {
        panels = new LinkedHashMap<>(panels);
    }

    boolean isEmpty() {
        return panels.values().stream().allMatch(Map::isEmpty);
    }
}
