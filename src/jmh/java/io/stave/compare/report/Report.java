package io.stave.compare.report;

import io.stave.compare.report.Chart.Panel;
import io.stave.compare.report.Metric.Kind;
import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import io.stave.compare.work.Phase;
import io.stave.compare.work.Results;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Writes the summary page of a run, a page with the other results, the charts, and the README's figures. Each result is
 * in exactly one table.
 */
public final class Report {
    /** The summary page, relative to the documentation directory. */
    public static final String PAGE = "PERFORMANCE.md";

    /** The measurements, from which everything else can be written again. */
    public static final String DATA = "performance/results.json";

    private static final String RESULTS = "performance/RESULTS.md";
    static final String CHART = "performance/overview.svg";
    private static final String TIME_CHART = "performance/long-run.svg";
    private static final Pattern APPLICATIONS = Pattern.compile("(?ms)^## Applications.*?(?=^## )");
    private static final int MAX_REASON_LENGTH = 220;

    private static final List<Panel> PANELS = List.of(
            new Panel("Load", "single puts, 1 thread, no fsync, warm JVM", Metric.named("load", Results.RATE)),
            new Panel("Overwrite", "single puts, 1 thread, no fsync", Metric.named("overwrite", Results.RATE)),
            new Panel("Get", "random keys, 1 thread", Metric.named("get-1", Results.RATE)),
            new Panel(
                    "Durable put",
                    "64 threads, fsync before each put returns",
                    Metric.named("durable-64", Results.RATE)),
            new Panel("Get", "random keys, 16 threads", Metric.beyondMemory(Phase.GET_16)),
            new Panel("Get of 100 keys at once", "keys per second, 1 thread", Metric.beyondMemory(Phase.GET_ALL)),
            new Panel("Scan of 100 entries", "entries per second, 1 thread", Metric.beyondMemory(Phase.LONG_SCAN)),
            new Panel("Durable overwrite", "64 threads, with merges", Metric.beyondMemory(Phase.DURABLE)));

    private final Run run;
    private final List<Comparison> comparisons;
    private final Comparison main;

    /** The comparisons on the summary page. */
    private final List<Comparison> featured;

    /** Prepares the report of a run that has at least one measurement. */
    public Report(Run run) {
        if (run.measurements().isEmpty()) {
            throw new IllegalArgumentException("the run has no measurements");
        }
        this.run = run;
        comparisons = Comparison.of(run);
        main = comparisons.get(0);
        featured = comparisons.stream()
                .filter(one -> one == main || one.topic() != Comparison.Topic.IN_MEMORY)
                .toList();
    }

    /** Replaces the report in a documentation directory, and updates the README next to it if there is one. */
    public void write(Path docs) throws IOException {
        String chart = Chart.draw(featured, PANELS, PageText.chartFooter(main));
        String timeChart = featured.stream()
                .filter(one -> one.topic() == Comparison.Topic.LONG_RUN)
                .findFirst()
                .map(TimeChart::draw)
                .orElse("");
        String applications = applications(docs.resolve(PAGE));
        String summary = summary(!chart.isEmpty(), !timeChart.isEmpty(), applications);
        String details = details();
        Files.createDirectories(docs.resolve(DATA).getParent());
        run.write(docs.resolve(DATA));
        Files.deleteIfExists(docs.resolve(CHART));
        Files.deleteIfExists(docs.resolve(TIME_CHART));
        Files.writeString(docs.resolve(PAGE), summary.strip() + "\n");
        Files.writeString(docs.resolve(RESULTS), details.strip() + "\n");
        if (!timeChart.isEmpty()) {
            Files.writeString(docs.resolve(TIME_CHART), timeChart);
        }
        if (!chart.isEmpty()) {
            Files.writeString(docs.resolve(CHART), chart);
        }
        new Readme(featured, applications, docs).update();
    }

    /** Returns the page's section with the tables that the benchmarks of applications print, which is kept as it is. */
    private static String applications(Path page) throws IOException {
        Matcher section = APPLICATIONS.matcher(Files.exists(page) ? Files.readString(page) : "");
        return section.find() ? section.group() : "";
    }

    private String summary(boolean hasChart, boolean hasTimeChart, String applications) {
        return PageText.introduction(comparisons)
                + (hasChart ? PageText.image(CHART) : "")
                + PageText.legend()
                + PageText.links()
                + sections(hasTimeChart)
                + PageText.losses(featured)
                + applications
                + PageText.limits()
                + PageText.commands();
    }

    private String sections(boolean hasTimeChart) {
        List<Metric> headlines = Metric.ALL.stream()
                .filter(metric -> metric.kind() == Kind.HEADLINE)
                .toList();
        StringBuilder text = new StringBuilder();
        Comparison.Topic topic = null;
        for (Comparison comparison : featured) {
            if (comparison.topic() != topic) {
                topic = comparison.topic();
                text.append("## ").append(topic.title).append("\n\n");
                if (topic == Comparison.Topic.LONG_RUN && hasTimeChart) {
                    text.append(PageText.longRun(TIME_CHART));
                }
            }
            text.append(PageText.caption(comparison)).append(comparison.table(headlines));
        }
        return text.toString();
    }

    private String details() {
        StringBuilder page = new StringBuilder(PageText.details(comparisons));
        for (Comparison comparison : comparisons) {
            String table = comparison.table(Metric.ALL.stream()
                    .filter(metric -> !featured.contains(comparison) || metric.kind() != Kind.HEADLINE)
                    .toList());
            page.append(
                    table.isEmpty()
                            ? ""
                            : "## " + comparison.topic().title + ": " + comparison.size() + "\n\n" + table);
        }
        List<String> failures = run.measurements().stream()
                .filter(one -> one.status() != Status.OK && one.status() != Status.SKIPPED)
                .map(this::failure)
                .toList();
        page.append(failures.isEmpty() ? "" : "## Failures\n\n" + PageText.list(failures));
        return page + MethodText.method(run) + MethodText.machine(comparisons) + MethodText.settings(run);
    }

    private String failure(Measurement one) {
        String reason = one.reason().replaceAll("[|`*<>\\[\\]]", " ").replaceAll("\\s+", " ");
        return main.name(one.peer()) + ", " + one.work() + ", " + Text.count(one.valueBytes()) + "-byte values, round "
                + (one.round() + 1) + ": " + one.status().name().toLowerCase(Locale.ROOT) + ", "
                + (reason.length() > MAX_REASON_LENGTH ? reason.substring(0, MAX_REASON_LENGTH) + "…" : reason);
    }
}
