package io.stave.compare.report;

import io.stave.compare.application.ApplicationMetric;
import io.stave.compare.peer.Peers;
import io.stave.compare.report.Comparison.Topic;
import io.stave.compare.result.Spread;
import io.stave.compare.work.Phase;
import io.stave.compare.work.Results;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.MathContext;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Writes the rows of the README's headline table that link to the summary page. A figure that has no result is left
 * out, so none can be stale.
 */
final class Readme {
    private static final Pattern TABLE =
            Pattern.compile("(?m)^\\|.*\\| Conditions \\| Stave \\| Compared with \\|\n.*\n(\\|.*"
                    + Pattern.quote(Report.PAGE) + ".*\n)*");

    /** The size of the table of applications, and the medians of its row for pages. */
    private static final Pattern PAGES = Pattern.compile("(?ms)^\\| ([^|]+) orders and counters .*^\\| "
            + Pattern.quote(ApplicationMetric.PAGE.title()) + " \\| ([\\d.]+) k/s[^|]*\\| \\**([\\d.]+) k/s");

    private final List<Comparison> featured;
    private final String applications;
    private final Path file;
    private final String links;

    Readme(List<Comparison> featured, String applications, Path docs) {
        this.applications = applications;
        Path directory = docs.toAbsolutePath().normalize();
        this.featured = featured;
        file = directory.resolveSibling("README.md");
        links = directory.getFileName() + "/";
    }

    /** Does nothing if there is no README next to the documentation directory. */
    void update() throws IOException {
        if (Files.exists(file)) {
            String text = TABLE.matcher(Files.readString(file)).replaceFirst(Matcher.quoteReplacement(table()));
            Files.writeString(file, text);
        }
    }

    private String table() {
        return Text.row("On " + featured.get(0).fact("CPUs") + " CPUs", "Conditions", "Stave", "Compared with")
                + "|---|---|--:|--:|\n"
                + row(
                        Topic.BEYOND_MEMORY,
                        Metric.beyondMemory(Phase.GET_16),
                        "Gets per second beyond memory",
                        "16 threads; %1$s %2$s, %3$s")
                + row(
                        Topic.IN_MEMORY,
                        Metric.named("durable-64", Results.RATE),
                        "Durable puts per second",
                        "64 threads; new keys with %2$s, each waiting for an fsync")
                + queryRow();
    }

    private String queryRow() {
        Matcher pages = PAGES.matcher(applications);
        return pages.find()
                ? Text.row(
                        "[Indexed queries per second](" + links + Report.PAGE + "#applications)",
                        "one thread; a customer's newest ten of " + pages.group(1) + " orders, in memory",
                        rate(1000 * Double.parseDouble(pages.group(2))),
                        "SQLite, " + rate(1000 * Double.parseDouble(pages.group(3))))
                : "";
    }

    /** The conditions are a format for the number of keys, the values and the memory limit. */
    private String row(Topic topic, Metric metric, String title, String conditions) {
        return comparison(topic)
                .filter(one -> one.advantage(metric, PageText.ROCKSDB).isPresent())
                .map(one -> {
                    Map<String, Spread> results = one.results(metric);
                    return Text.row(
                            "[" + title + "](" + links + Report.PAGE + topic.anchor() + ")",
                            conditions.formatted(
                                    Text.count(one.keys()),
                                    Text.count(one.valueBytes()) + "-byte values",
                                    one.memory()),
                            rate(results.get(Peers.STAVE).median()),
                            "RocksDB, " + rate(results.get(PageText.ROCKSDB).median()));
                })
                .orElse("");
    }

    private static String rate(double perSecond) {
        return String.format(Locale.ROOT, "%,.0f", BigDecimal.valueOf(perSecond).round(new MathContext(3)));
    }

    private Optional<Comparison> comparison(Topic topic) {
        return featured.stream().filter(one -> one.topic() == topic).findFirst();
    }
}
