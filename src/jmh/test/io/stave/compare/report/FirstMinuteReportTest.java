package io.stave.compare.report;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.compare.application.Engine;
import io.stave.compare.application.FirstMinute;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntToDoubleFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the table and the chart of the first minute. */
class FirstMinuteReportTest {
    @Test
    void tableAndChartShowARateThatOvertakesAConstantOne(@TempDir Path docs) throws IOException {
        Rounds rounds = new Rounds(Engine.SQLITE);
        rounds.add(Engine.STAVE, round(interval -> interval == 0 ? 10_000 : 40_000));
        rounds.add(Engine.SQLITE, round(interval -> 20_000));
        FirstMinuteReport report = new FirstMinuteReport(1_000_000, 2, rounds);

        String table = report.markdown();
        assertTrue(table.contains("from 0 s to 2 s | 10.0 k/s | **20.0 k/s, 0.50×** |"), table);
        assertTrue(table.contains("from 58 s to 60 s | 40.0 k/s | 20.0 k/s, 2.0× |"), table);
        String chart = Files.readString(report.writeChart(docs));
        assertTrue(chart.contains("points=\"91,191.0 112,56.0 "), chart);
        assertTrue(chart.contains("points=\"91,146.0 112,146.0 "), chart);
    }

    private static Map<String, Double> round(IntToDoubleFunction rates) {
        Map<String, Double> results = new HashMap<>(Map.of(FirstMinute.OPEN, 1.0, FirstMinute.COUNT, 1.0));
        for (int interval = 0; interval < FirstMinute.INTERVALS; interval++) {
            results.put(FirstMinute.rate(interval), rates.applyAsDouble(interval));
        }
        return results;
    }
}
