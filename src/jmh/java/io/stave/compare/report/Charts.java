package io.stave.compare.report;

import io.stave.compare.report.BarChart.Bar;
import io.stave.compare.result.Cells;
import io.stave.compare.result.Cells.Row;
import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Spread;
import io.stave.compare.work.Workload;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Builds one chart per workload, with a panel for each value length. */
final class Charts {
    private final Cells cells;
    private final Tables tables;

    Charts(Cells cells, Tables tables) {
        this.cells = cells;
        this.tables = tables;
    }

    /** The workload's main metric. */
    BarChart of(Workload work, List<Cell> group) {
        Measure measure = Measure.of(work.name());
        String better = measure.moreIsBetter() ? "higher is better" : "lower is better";
        Map<String, Map<Bar, Spread>> panels = new LinkedHashMap<>();
        for (Cell cell : group) {
            Map<Bar, Spread> panel = new LinkedHashMap<>();
            for (Row row : tables.ranked(cell, work)) {
                panel.put(
                        bar(row, cell),
                        cells.spread(cell, row, measure.figure()).orElseThrow());
            }
            panels.put(panelName(cell), panel);
        }
        String subtitle = measure.unit() + ", logarithmic scale, " + better + "; " + keys(group);
        return new BarChart(work.title(), subtitle, measure.moreIsBetter(), measure::text, panels);
    }

    private Bar bar(Row row, Cell cell) {
        return new Bar(row.peer(), tables.name(row, tables.severalWays(cell)));
    }

    private static String panelName(Cell cell) {
        return "values of " + Text.valueLength(cell.valueBytes());
    }

    private static String keys(List<Cell> group) {
        return Text.count(group.get(0).keys()) + " keys of 16 B";
    }
}
