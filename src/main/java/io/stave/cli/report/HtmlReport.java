package io.stave.cli.report;

import io.stave.MergePlan;
import io.stave.RecoveryReport;
import io.stave.cli.common.Json;
import io.stave.cli.inspect.Anomaly;
import io.stave.cli.inspect.Histogram;
import io.stave.cli.inspect.StoreFindings;
import io.stave.cli.terminal.Units;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The page: what {@code stave info} finds out, drawn. */
final class HtmlReport {

    private static final int MOST_SEGMENTS = 300;

    private final StoreFindings found;
    private final Html page = new Html();

    private HtmlReport(StoreFindings found) {
        this.found = found;
    }

    static String of(StoreFindings found) throws IOException {
        return new HtmlReport(found).page();
    }

    private String page() throws IOException {
        page.raw("<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n")
                .raw("<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n")
                // Nothing is fetched and nothing runs, whatever a key may hold.
                .raw("<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src"
                        + " 'unsafe-inline'\">\n")
                .element("title", "Stave: " + found.store())
                .raw("\n<style>\n")
                .raw(style())
                .raw("</style>\n</head>\n<body>\n<main>\n");
        head();
        tiles();
        anomalies();
        space();
        merge();
        segments(found.segments());
        entries(found.entries());
        keydirAndOpen();
        page.raw("<footer>Made by <code>stave report</code>. The same numbers as JSON are in this file.</footer>\n")
                .raw("</main>\n<script type=\"application/json\" id=\"findings\">")
                .raw(json())
                .raw("</script>\n</body>\n</html>\n");
        return page.toString();
    }

    private static String style() throws IOException {
        try (InputStream css = Objects.requireNonNull(
                HtmlReport.class.getResourceAsStream("report.css"), "report.css lies beside this class")) {
            return new String(css.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** A {@code <} stands in strings only, where JSON may write it in another way. */
    private String json() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        Json.print(found, bytes);
        return bytes.toString(StandardCharsets.UTF_8).replace("<", "\\u003c");
    }

    private void head() {
        page.raw("<header>").element("h1", found.store()).raw("<p class=\"quiet\">");
        page.text("Looked at " + found.time().truncatedTo(java.time.temporal.ChronoUnit.SECONDS) + ". ");
        StoreFindings.Writer writer = found.writer();
        page.text(
                writer == null
                        ? "Nobody has it open for writing."
                        : "Open for writing by process " + writer.pid() + " on " + writer.host() + ".");
        page.raw("</p></header>\n");
    }

    private void tiles() {
        StoreFindings.Entries entries = found.entries();
        page.raw("<section class=\"tiles\">");
        tile(Units.count(entries == null ? found.keys() : entries.count()), "keys");
        tile(Units.bytes(found.files().total()), "on the disk");
        tile(Units.bytes(found.space().live()), "live");
        tile(Units.bytes(found.merge().reclaimableBytes()), "a merge gives back");
        tile(String.format(Locale.ROOT, "%.2f", found.space().amplification()), "bytes for a live one");
        tile(Units.bytes(found.keydir().bytes()), "of memory for the keydir");
        page.raw("</section>\n");
    }

    private void tile(String figure, String name) {
        page.raw("<div class=\"tile\">")
                .element("b", figure)
                .element("span", name)
                .raw("</div>");
    }

    private void anomalies() {
        if (found.anomalies().isEmpty()) {
            return;
        }
        page.raw("<section class=\"card\"><h2 class=\"bad\">What is wrong</h2>");
        for (Anomaly anomaly : found.anomalies()) {
            page.raw("<div class=\"anomaly" + (anomaly.isCorruption() ? "" : " harmless") + "\"><b>")
                    .text(anomaly.file() + " at offset " + Units.count(anomaly.offset()))
                    .raw("</b><dl>");
            anomaly.details().forEach((name, what) -> page.element("dt", name).element("dd", what));
            page.raw("</dl></div>");
        }
        page.raw("</section>\n");
    }

    private void space() {
        StoreFindings.Space space = found.space();
        long garbage = space.dead() - space.expired();
        long all = space.live() + space.dead() + space.tombstones();
        page.raw("<section class=\"card\"><h2>What the bytes are</h2><div class=\"stack wide\">")
                .raw(parts(space.live(), garbage, space.expired(), space.tombstones(), all))
                .raw("</div><ul class=\"legend\">");
        legend("live", space.live(), all, "live");
        legend("dead", garbage, all, "overwritten, deleted, or sync markers");
        legend("expired", space.expired(), all, "expired");
        legend("tombstone", space.tombstones(), all, "tombstones");
        StoreFindings.Disk files = found.files();
        String blobs = files.blobs() == 0 ? "" : ", large values " + Units.bytes(files.blobs());
        page.raw("</ul>")
                .element(
                        "p class=\"quiet\"",
                        "Files: segments " + Units.bytes(files.segments()) + ", hints " + Units.bytes(files.hints())
                                + blobs + ", others " + Units.bytes(files.others()) + ".")
                .raw("</section>\n");
    }

    /** What bytes are, as the parts of a bar. */
    private static String parts(long live, long garbage, long expired, long tombstones, long scale) {
        return Html.part("live", live, scale, "live: " + Units.bytes(live))
                + Html.part("dead", garbage, scale, "garbage: " + Units.bytes(garbage))
                + Html.part("expired", expired, scale, "expired: " + Units.bytes(expired))
                + Html.part("tombstone", tombstones, scale, "tombstones: " + Units.bytes(tombstones));
    }

    private void legend(String kind, long bytes, long all, String name) {
        page.raw("<li><i class=\"" + kind + "\"></i>")
                .text(name + " ")
                .element("b", Units.bytes(bytes))
                .text(" " + Units.percent(bytes, all))
                .raw("</li>");
    }

    private void merge() {
        MergePlan plan = found.merge();
        long now = found.space().bytes();
        long after = Math.max(0, now - plan.reclaimableBytes());
        page.raw("<section class=\"card\"><h2>What a merge would free</h2>");
        if (plan.isEmpty()) {
            page.raw("<p>Nothing.</p></section>\n");
            return;
        }
        String stays = Html.part("live", after, now, "stays");
        page.raw("<table><tbody>")
                .row("now", stays + Html.part("dead", now - after, now, "freed"), Units.bytes(now))
                .row("after", stays, Units.bytes(after))
                .raw("</tbody></table>")
                .element(
                        "p class=\"quiet\"",
                        "It would read " + Units.counted(plan.inputs().size(), "segment") + " and copy "
                                + Units.bytes(plan.liveBytes()) + " to free " + Units.bytes(plan.reclaimableBytes())
                                + ": 'stave merge'.")
                .raw("</section>\n");
    }

    private void segments(List<StoreFindings.Segment> segments) {
        if (segments.isEmpty()) {
            return;
        }
        List<StoreFindings.Segment> rows = segments;
        page.raw("<section class=\"card\">").element("h2", Units.counted(segments.size(), "segment"));
        if (segments.size() > MOST_SEGMENTS) {
            rows = segments.stream()
                    .sorted(Comparator.comparingLong(StoreFindings.Segment::dead)
                            .reversed())
                    .limit(MOST_SEGMENTS)
                    .toList();
            page.element("p class=\"quiet\"", "The " + MOST_SEGMENTS + " with the most garbage.");
        }
        long scale =
                segments.stream().mapToLong(StoreFindings.Segment::bytes).max().orElse(1);
        page.raw("<table><thead><tr><th class=\"n\">segment</th><th>live, garbage, expired</th>")
                .raw("<th class=\"n\">bytes</th><th class=\"n\">live</th><th class=\"wideonly\">state</th>")
                .raw("<th class=\"wideonly\">hint</th></tr></thead><tbody>");
        for (StoreFindings.Segment segment : rows) {
            long garbage = segment.dead() - segment.expired();
            long all = segment.live() + segment.dead() + segment.tombstones();
            page.raw("<tr>")
                    .cell("n", Long.toString(segment.id()))
                    .bar(parts(segment.live(), garbage, segment.expired(), segment.tombstones(), scale))
                    .cell("n", Units.bytes(segment.bytes()))
                    .cell("n", Units.percent(segment.live(), all))
                    .raw("<td class=\"wideonly\">")
                    .raw(segment.damaged() ? "<span class=\"bad\">damaged</span>" : Html.escape(segment.state()))
                    .raw("</td><td class=\"wideonly\">")
                    .raw(hint(segment.hint()))
                    .raw("</td></tr>");
        }
        page.raw("</tbody></table></section>\n");
    }

    private static String hint(@Nullable Boolean trusted) {
        if (trusted == null) {
            return "<span class=\"quiet\">none yet</span>";
        }
        return trusted ? "<span class=\"good\">trusted</span>" : "<span class=\"bad\">not trusted</span>";
    }

    private void entries(StoreFindings.@Nullable Entries entries) {
        if (entries == null || entries.count() == 0) {
            return;
        }
        page.raw("<div class=\"pair\">");
        spans("Key lengths", lengths(entries.keyLengths()));
        spans("Value lengths", lengths(entries.valueLengths()));
        spans("Written, by the age of the file", entries.ages());
        spans("Time left to live", entries.timesToLive());
        page.raw("</div>\n");
        if (entries.biggest().isEmpty()) {
            return;
        }
        page.raw(
                        "<section class=\"card\"><h2>Biggest entries</h2><table><thead><tr><th>key</th><th class=\"n\">key</th>")
                .raw("<th class=\"n\">value</th><th class=\"wideonly\">segment</th></tr></thead><tbody>");
        for (StoreFindings.Big big : entries.biggest()) {
            page.raw("<tr>")
                    .cell("mono", big.key())
                    .cell("n", Units.bytes(big.keyLength()))
                    .cell("n", Units.bytes(big.valueLength()))
                    .cell("mono wideonly", big.segment())
                    .raw("</tr>");
        }
        page.raw("</tbody></table></section>\n");
    }

    private static List<StoreFindings.Span> lengths(List<Histogram.Bucket> buckets) {
        return buckets.stream()
                .map(bucket -> new StoreFindings.Span(bucket.label(), bucket.count(), bucket.bytes()))
                .toList();
    }

    private void spans(String title, List<StoreFindings.Span> spans) {
        if (spans.isEmpty()) {
            return;
        }
        long most = spans.stream().mapToLong(StoreFindings.Span::count).max().orElse(1);
        page.raw("<section class=\"card\">")
                .element("h2", title)
                .raw("<table><thead><tr><th></th><th></th><th class=\"n\">entries</th><th class=\"n\">bytes</th></tr>")
                .raw("</thead><tbody>");
        for (StoreFindings.Span span : spans) {
            String count = Units.count(span.count());
            String tip = count + (span.count() == 1 ? " entry" : " entries");
            page.row(span.name(), Html.part("live", span.count(), most, tip), count, Units.bytes(span.bytes()));
        }
        page.raw("</tbody></table></section>");
    }

    private void keydirAndOpen() {
        long load = Math.round(1000 * found.keydir().load());
        page.raw("<div class=\"pair\"><section class=\"card\"><h2>Keydir</h2><div class=\"stack\">")
                .raw(Html.part("live", load, 1000, "slots taken"))
                .raw("</div><p class=\"quiet\">")
                .text(String.format(
                        Locale.ROOT,
                        "%.1f %% of its slots are taken, in %s of memory: %s a key.",
                        100 * found.keydir().load(),
                        Units.bytes(found.keydir().bytes()),
                        Units.bytes(found.keydir().bytes() / Math.max(1, found.keys()))))
                .raw("</p></section>\n<section class=\"card\"><h2>Opening the store</h2>");
        timeline(found.recovery().phases());
        RecoveryReport report = found.recovery().report();
        page.raw("<p class=\"quiet\">")
                .text("Opened for reading in " + Units.duration(report.duration()) + ": "
                        + Units.counted(report.segmentsFromHints(), "segment") + " from hints, "
                        + Units.count(report.segmentsScanned()) + " scanned, "
                        + Units.bytes(report.bytesScanned()) + " read.")
                .raw("</p></section></div>\n");
    }

    private void timeline(List<StoreFindings.Phase> phases) {
        double longest =
                phases.stream().mapToDouble(StoreFindings.Phase::millis).max().orElse(1);
        page.raw("<table><tbody>");
        for (StoreFindings.Phase phase : phases) {
            long micros = Math.round(phase.millis() * 1000);
            long most = Math.max(1, Math.round(longest * 1000));
            page.row(
                    phase.name(),
                    Html.part("live", micros, most, Units.bytes(phase.bytes())),
                    Units.duration(Duration.ofNanos(Math.round(phase.millis() * 1e6))));
        }
        page.raw("</tbody></table>");
    }
}
