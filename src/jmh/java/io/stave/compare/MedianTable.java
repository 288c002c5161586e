package io.stave.compare;

import io.stave.compare.result.Spread;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Collects the results of several rounds, and prints their medians and ranges as a Markdown table. */
final class MedianTable {

    /** {@code number} and {@code unit} are formats. */
    record Row(String result, String title, String number, String unit) {}

    private record Cell(String column, String result) {}

    private final List<String> columns;
    private final Map<Cell, List<Double>> results = new HashMap<>();

    MedianTable(List<String> columns) {
        this.columns = columns;
    }

    void add(String column, String result, double value) {
        results.computeIfAbsent(new Cell(column, result), cell -> new ArrayList<>())
                .add(value);
    }

    void print(String title, List<Row> rows) {
        System.out.printf(
                "%n| %s | %s |%n|---|%s%n", title, String.join(" | ", columns), "--:|".repeat(columns.size()));
        for (Row row : rows) {
            System.out.print("| " + row.title + " |");
            for (String column : columns) {
                List<Double> values = results.get(new Cell(column, row.result));
                if (values == null) {
                    System.out.print(" – |");
                    continue;
                }
                Spread spread = Spread.of(values);
                String range = spread.count() > 1 ? " (" + row.number + "–" + row.number + ")" : "";
                String format = " " + row.number + row.unit + range + " |";
                System.out.printf(Locale.ROOT, format, spread.median(), spread.min(), spread.max());
            }
            System.out.println();
        }
    }
}
