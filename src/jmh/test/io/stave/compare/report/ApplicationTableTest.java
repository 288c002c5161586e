package io.stave.compare.report;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.compare.application.ApplicationMetric;
import io.stave.compare.application.Engine;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the medians, ratios and marks in the table of the application workloads. */
class ApplicationTableTest {
    @Test
    void ratiosFollowTheUnitAndWinsOfSqliteAreBold() {
        Rounds rounds = new Rounds(Engine.SQLITE);
        for (double value : new double[] {9, 3, 4}) {
            rounds.add(Engine.STAVE, round(value, 0.5));
            rounds.add(Engine.SQLITE, round(2, 0));
        }
        String text = ApplicationTable.applications(1_000_000, rounds);
        assertTrue(text.contains("index entry | 4.00/s (3.00–9.00) † | 2.00/s, 2.0× | 8 s |"), text);
        assertTrue(text.contains("and close | 4.00 s (3.00–9.00) | **2.00 s, 0.50×** |"), text);
    }

    private static Map<String, Double> round(double value, double compilingShare) {
        Map<String, Double> results = new HashMap<>();
        for (ApplicationMetric metric : ApplicationMetric.values()) {
            results.put(metric.name(), value);
            if (metric.kind() == ApplicationMetric.Kind.RATE) {
                results.put(metric.compilingShare(), compilingShare);
                results.put(metric.warmUp(), 2 * value);
            }
        }
        return results;
    }
}
