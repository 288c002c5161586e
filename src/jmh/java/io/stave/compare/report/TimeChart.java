package io.stave.compare.report;

import io.stave.compare.result.Spread;
import io.stave.compare.work.LongRunWorkload;
import io.stave.compare.work.LongRunWorkload.Stage;
import io.stave.compare.work.Results;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.DoubleStream;

/** Draws the intervals of the long run as SVG: three panels over one time axis, with a line per store. */
final class TimeChart {
    private static final int WIDTH = 840;
    private static final int MARGIN = 20;
    private static final int LEFT = 80;
    private static final int PLOT_WIDTH = WIDTH - LEFT - 2 * MARGIN;
    private static final int TOP = 62;
    private static final int HEADING_HEIGHT = 30;
    private static final int PLOT_HEIGHT = 100;
    private static final int BOTTOM = TOP + 3 * (HEADING_HEIGHT + PLOT_HEIGHT);
    private static final int INTERVALS =
            LongRunWorkload.STAGES.stream().mapToInt(Stage::intervals).sum();

    /** The colors suit both schemes, and the dashes tell the lines apart without them. */
    private static final List<String> STROKES = List.of(
            "stroke=\"#1a9c80\" stroke-width=\"2.5\"",
            "stroke=\"#d9730d\" stroke-dasharray=\"7 3\"",
            "stroke=\"#6b7fe8\" stroke-dasharray=\"2 2\"",
            "stroke=\"#8b949e\"");

    static final String STYLE = """
            <style>
            g { fill: none; stroke-width: 1.75; stroke-linejoin: round }
            .end { text-anchor: end } .middle { text-anchor: middle }
            </style>
            """;

    private final Comparison comparison;
    private final List<String> peers;
    private final StringBuilder body = new StringBuilder(STYLE);

    private TimeChart(Comparison comparison) {
        this.comparison = comparison;
        peers = List.copyOf(results(Results.RATE).keySet());
    }

    /** Returns the chart, or an empty string if no store completed the run. */
    static String draw(Comparison comparison) {
        TimeChart chart = new TimeChart(comparison);
        if (chart.peers.isEmpty()) {
            return "";
        }
        chart.legend();
        chart.stages();
        chart.panel(0, "Puts per second", Results.RATE, Unit.RATE);
        chart.panel(1, "Put p99, logarithmic", "putP99Micros", Unit.MICROS);
        chart.panel(2, "Disk use", "diskBytes", Unit.BYTES);
        return Chart.card(WIDTH, BOTTOM + 2 * MARGIN - 6, chart.body);
    }

    private void legend() {
        int x = LEFT;
        for (String peer : peers) {
            line(peer, Chart.format("%d,%d %d,%2$d", x, MARGIN + 5, x + 27));
            body.append(Chart.label("", x + 34, MARGIN + 10, comparison.name(peer)));
            x += 64 + 7 * comparison.name(peer).length();
        }
    }

    private void stages() {
        double seconds =
                results(LongRunWorkload.INTERVAL_SECONDS).get(peers.get(0)).median();
        body.append(Chart.label("note middle", LEFT, BOTTOM + 18, "0 s"));
        int end = 0;
        for (Stage stage : LongRunWorkload.STAGES) {
            end += stage.intervals();
            String title = stage == LongRunWorkload.MAXIMUM ? "maximum rate" : stage.percent() + "% of maximum";
            body.append(Chart.label("note middle", x(end - stage.intervals() / 2.0), TOP - 4, title));
            body.append(Chart.label("note middle", x(end), BOTTOM + 18, Math.round(end * seconds) + " s"));
            body.append(Chart.rule(x(end), TOP - 16, 1, BOTTOM - TOP + 16));
        }
    }

    private void panel(int index, String title, String figure, Unit unit) {
        Map<String, List<Double>> series = new LinkedHashMap<>();
        for (int interval = 0; interval < INTERVALS; interval++) {
            results(LongRunWorkload.figure(interval, figure))
                    .forEach((peer, spread) -> series.computeIfAbsent(peer, unused -> new ArrayList<>())
                            .add(spread.median()));
        }
        double[] ticks = ticks(
                unit,
                series.values().stream()
                        .flatMap(List::stream)
                        .mapToDouble(Double::doubleValue)
                        .summaryStatistics());
        DoubleUnaryOperator scale = unit == Unit.MICROS ? value -> Math.log(Math.max(value, 1)) : value -> value;
        double low = scale.applyAsDouble(ticks[0]);
        double range = scale.applyAsDouble(ticks[ticks.length - 1]) - low;
        int bottom = TOP + (index + 1) * (HEADING_HEIGHT + PLOT_HEIGHT);
        DoubleUnaryOperator y = value -> bottom - PLOT_HEIGHT * (scale.applyAsDouble(value) - low) / range;

        body.append(Chart.label("ours", LEFT, bottom - PLOT_HEIGHT - 8, title));
        for (double tick : ticks) {
            int at = (int) Math.round(y.applyAsDouble(tick));
            body.append(Chart.rule(LEFT, at, PLOT_WIDTH, 1));
            body.append(Chart.label("note end", LEFT - 8, at + 4, tickText(unit, tick)));
        }
        series.forEach((peer, values) -> {
            StringBuilder points = new StringBuilder();
            for (int i = 0; i < values.size(); i++) {
                points.append(Chart.format("%d,%.1f ", x(i + 0.5), y.applyAsDouble(values.get(i))));
            }
            line(peer, points.toString().strip());
        });
    }

    /** Returns round values that span the data: powers of ten for latencies, otherwise at most four steps from 0. */
    static double[] ticks(Unit unit, DoubleSummaryStatistics data) {
        double max = Math.max(data.getMax(), 2);
        if (unit == Unit.MICROS) {
            double first = Math.pow(10, Math.floor(Math.log10(Math.max(data.getMin(), 1))));
            double factor = max / first > 1e5 ? 100 : 10;
            return DoubleStream.iterate(first, tick -> tick / factor <= max, tick -> tick * factor)
                    .toArray();
        }
        double base = unit == Unit.BYTES ? 2 : 10;
        double power = Math.pow(base, Math.floor(Math.log(max / 4) / Math.log(base)));
        double step = DoubleStream.of(1, 2, 5, 10)
                .map(factor -> factor * power)
                .filter(candidate -> 4 * candidate >= max)
                .findFirst()
                .orElseThrow();
        return DoubleStream.iterate(0, tick -> tick - step < max, tick -> tick + step)
                .toArray();
    }

    static String tickText(Unit unit, double tick) {
        return tick == 0 ? "0" : unit.text(tick).replaceFirst("\\.0+\\b", "");
    }

    private void line(String peer, String points) {
        body.append(line(peers.indexOf(peer), points));
    }

    /** Draws the line of the store with this position in the legend. */
    static String line(int store, String points) {
        String stroke = STROKES.get(Math.min(store, STROKES.size() - 1));
        return Chart.format("<g><polyline %s points=\"%s\"/></g>\n", stroke, points);
    }

    private Map<String, Spread> results(String figure) {
        return comparison.results(Metric.longRun(figure));
    }

    private static int x(double intervals) {
        return LEFT + (int) Math.round(PLOT_WIDTH * intervals / INTERVALS);
    }
}
