package io.stave.compare.report;

import io.stave.compare.application.Engine;
import io.stave.compare.application.FirstMinute;
import io.stave.compare.result.Spread;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Collects the rounds of {@code ./bench first-minute}, for a table and a line chart of their medians. */
public final class FirstMinuteReport {
    private static final String CHART = "performance/first-minute.svg";
    private static final int WIDTH = 760;
    private static final int LEFT = 80;
    private static final int PLOT_WIDTH = WIDTH - LEFT - 40;
    private static final int PLOT_HEIGHT = 180;
    private static final int BOTTOM = 56 + PLOT_HEIGHT;
    private static final int INTERVALS_PER_LABEL = 5;

    private final int keys;
    private final double seconds;
    private final Map<Engine, List<Map<String, Double>>> rounds = new EnumMap<>(Engine.class);

    /** Creates an empty report for the given number of orders, and length of an interval. */
    public FirstMinuteReport(int keys, double seconds) {
        this.keys = keys;
        this.seconds = seconds;
    }

    /** Adds one round of one store. */
    public void add(Engine engine, Map<String, Double> results) {
        rounds.computeIfAbsent(engine, unused -> new ArrayList<>()).add(results);
    }

    /** {@return the table} Both stores need at least one round. */
    public String markdown() {
        return "\n"
                + Text.row(Text.count(keys) + " orders, in a fresh JVM", Engine.STAVE.title(), Engine.SQLITE.title())
                + "|---|--:|--:|\n"
                + row("Open and read the first page", FirstMinute.OPEN, Unit.SECONDS)
                + row("Count the orders", FirstMinute.COUNT, Unit.SECONDS)
                + pages(0)
                + pages(INTERVALS_PER_LABEL - 1)
                + pages(FirstMinute.INTERVALS - 1);
    }

    private String pages(int interval) {
        String title = "Read a page, from " + time(interval) + " to " + time(interval + 1);
        return row(title, FirstMinute.rate(interval), Unit.RATE);
    }

    private String time(int intervals) {
        return Math.round(intervals * seconds) + " s";
    }

    private String row(String title, String result, Unit unit) {
        Spread stave = spread(Engine.STAVE, result);
        Spread sqlite = spread(Engine.SQLITE, result);
        double ratio = unit.advantage(stave.median(), sqlite.median());
        String other = unit.text(sqlite) + ", " + Text.times(ratio);
        return Text.row(title, unit.text(stave), ratio < 1 ? "**" + other + "**" : other);
    }

    private Spread spread(Engine engine, String result) {
        return Spread.of(
                rounds.get(engine).stream().map(round -> round.get(result)).toList());
    }

    /** Writes the chart into a documentation directory, and returns its file. */
    public Path writeChart(Path docs) throws IOException {
        Files.createDirectories(docs.resolve(CHART).getParent());
        return Files.writeString(docs.resolve(CHART), chart());
    }

    private String chart() {
        double[] ticks = TimeChart.ticks(
                Unit.RATE,
                Stream.of(Engine.values())
                        .flatMapToDouble(engine ->
                                IntStream.range(0, FirstMinute.INTERVALS).mapToDouble(i -> rate(engine, i)))
                        .summaryStatistics());
        double max = ticks[ticks.length - 1];
        StringBuilder body = new StringBuilder(TimeChart.STYLE);
        body.append(Chart.label("ours", LEFT, 32, "Pages per second after a restart"));
        for (double tick : ticks) {
            int at = (int) Math.round(y(tick, max));
            body.append(Chart.rule(LEFT, at, PLOT_WIDTH, 1));
            body.append(Chart.label("note end", LEFT - 8, at + 4, TimeChart.tickText(Unit.RATE, tick)));
        }
        for (int interval = 0; interval <= FirstMinute.INTERVALS; interval += INTERVALS_PER_LABEL) {
            body.append(Chart.label("note middle", x(interval), BOTTOM + 18, time(interval)));
        }
        for (Engine engine : Engine.values()) {
            StringBuilder points = new StringBuilder();
            for (int i = 0; i < FirstMinute.INTERVALS; i++) {
                points.append(Chart.format("%d,%.1f ", x(i + 0.5), y(rate(engine, i), max)));
            }
            int legend = WIDTH - 240 + 110 * engine.ordinal();
            body.append(TimeChart.line(engine.ordinal(), points.toString().strip()));
            body.append(TimeChart.line(engine.ordinal(), Chart.format("%d,27 %d,27", legend, legend + 27)));
            body.append(Chart.label("", legend + 34, 32, engine.title()));
        }
        return Chart.card(WIDTH, BOTTOM + 34, body);
    }

    private double rate(Engine engine, int interval) {
        return spread(engine, FirstMinute.rate(interval)).median();
    }

    private static int x(double intervals) {
        return LEFT + (int) Math.round(PLOT_WIDTH * intervals / FirstMinute.INTERVALS);
    }

    private static double y(double rate, double max) {
        return BOTTOM - PLOT_HEIGHT * rate / max;
    }
}
