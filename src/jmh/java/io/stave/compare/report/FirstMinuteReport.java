package io.stave.compare.report;

import io.stave.compare.application.Engine;
import io.stave.compare.application.FirstMinute;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;

/** The table and the line chart of {@code ./bench first-minute}. */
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
    private final Rounds rounds;

    /** {@code keys} is the number of orders, and {@code seconds} the length of an interval. */
    public FirstMinuteReport(int keys, double seconds, Rounds rounds) {
        this.keys = keys;
        this.seconds = seconds;
        this.rounds = rounds;
    }

    /** {@return the table} */
    public String markdown() {
        return rounds.heading(Text.count(keys) + " orders, in a fresh JVM")
                + rounds.row("Open and read the first page", FirstMinute.OPEN, Unit.SECONDS)
                + rounds.row("Count the orders", FirstMinute.COUNT, Unit.SECONDS)
                + pages(0)
                + pages(INTERVALS_PER_LABEL - 1)
                + pages(FirstMinute.INTERVALS - 1);
    }

    private String pages(int interval) {
        String title = "Read a page, from " + time(interval) + " to " + time(interval + 1);
        return rounds.row(title, FirstMinute.rate(interval), Unit.RATE);
    }

    private String time(int intervals) {
        return Math.round(intervals * seconds) + " s";
    }

    /** Writes the chart into a documentation directory, and returns its file. */
    public Path writeChart(Path docs) throws IOException {
        Files.createDirectories(docs.resolve(CHART).getParent());
        return Files.writeString(docs.resolve(CHART), chart());
    }

    private String chart() {
        double[] ticks = TimeChart.ticks(
                Unit.RATE,
                rounds.engines().stream()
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
        for (Engine engine : rounds.engines()) {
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
        return rounds.spread(engine, FirstMinute.rate(interval)).median();
    }

    private static int x(double intervals) {
        return LEFT + (int) Math.round(PLOT_WIDTH * intervals / FirstMinute.INTERVALS);
    }

    private static double y(double rate, double max) {
        return BOTTOM - PLOT_HEIGHT * rate / max;
    }
}
