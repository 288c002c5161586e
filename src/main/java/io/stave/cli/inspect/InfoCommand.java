package io.stave.cli.inspect;

import io.stave.MergePlan;
import io.stave.RecoveryReport;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.Bars;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave info}: summarizes a store's contents and disk usage. */
@Command(
        name = "info",
        header = "Show what a store contains and what uses its disk space.",
        description = {
            "",
            "Shows the keys, the live data and the garbage of each segment, the lengths of keys and"
                    + " values, the largest entries, the space that a merge would free, and how long the store takes"
                    + " to open. Garbage is data that was overwritten, deleted, dropped or has expired. Takes no lock. Reads"
                    + " every record, unless --quick is given. Exits with 3 if it finds damage.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave info my-store",
            "  stave info --biggest=100 my-store   the 100 largest entries",
            "  stave info --json my-store | jq .merge.reclaimableBytes"
        })
public final class InfoCommand extends ReportingCommand<StoreFindings> {

    private static final int TOTAL_BAR_WIDTH = 50;
    private static final int BAR_WIDTH = 24;
    private static final int SPAN_BAR_WIDTH = 30;
    private static final int MAX_ROWS = 24;
    private static final int MAX_KEY_WIDTH = 48;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Option(names = "--quick", description = "Do not read every record. Omits lengths, ages and largest entries.")
    private boolean quick;

    @Option(names = "--biggest", paramLabel = "COUNT", description = "Number of largest entries to show. Default: 5.")
    private int biggest = 5;

    public InfoCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected StoreFindings find(ProgressReporter progress) throws IOException {
        progress.begin("opening " + store());
        return new StoreInspector(store(), bytes.form(), biggest, quick, progress).find();
    }

    @Override
    protected void show(StoreFindings found, ReportPrinter printer) {
        summary(found, printer);
        segments(found, printer);
        StoreFindings.Entries entries = found.entries();
        if (entries != null) {
            RecordHistogram.show("key lengths", entries.keyLengths(), printer);
            RecordHistogram.show("value lengths", entries.valueLengths(), printer);
            spans("entries by segment age", entries.ages(), printer);
            spans("remaining time to live", entries.timesToLive(), printer);
            keySpaces(entries.keySpaces(), printer);
            biggest(entries.biggest(), printer);
        }
        DropFindings.show(found.drops(), printer);
        merge(found, printer);
        recovery(found.recovery(), printer);
        found.showAnomalies(printer);
    }

    private static void summary(StoreFindings found, ReportPrinter printer) {
        Style style = printer.style();
        printer.heading(Text.safe(found.store()));
        if (found.checkpoint()) {
            printer.line("kind", StoreFindings.CHECKPOINT);
        }
        StoreFindings.Writer writer = found.writer();
        printer.line(
                "open",
                writer == null
                        ? "for writing by no process"
                        : "for writing by process " + writer.pid() + " on " + Text.safe(writer.host()) + " since "
                                + Text.safe(writer.since()));
        StoreFindings.Entries entries = found.entries();
        printer.line(
                "keys",
                Units.count(found.keys())
                        + (entries == null || entries.expired() == 0
                                ? ""
                                : ", and " + Units.count(entries.expired()) + " that have expired"));
        StoreFindings.Space space = found.space();
        long dead = space.dead() + space.tombstones();
        printer.line("bytes", Bars.parts(space.live(), dead, Math.max(1, space.live() + dead), TOTAL_BAR_WIDTH, style));
        printer.line(
                "",
                style.accent(style.full()) + " " + Units.bytes(space.live()) + " live  "
                        + style.dim(style.hollow()) + " " + Units.bytes(space.dead()) + " garbage"
                        + (space.expired() == 0 ? "" : ", of which " + Units.bytes(space.expired()) + " expired") + ", "
                        + Units.bytes(space.tombstones()) + " tombstones");
        printer.line(
                "disk",
                Units.bytes(found.files().total()) + ": " + found.files().describe() + ", other files "
                        + Units.bytes(found.files().others()));
        StoreFindings.Compression compression = found.compression();
        if (compression != null) {
            printer.line("zstd", compression.describe(found.segments().size()));
        }
        String name = "blobs";
        for (String line : BlobFindings.lines(found.blobs(), style)) {
            printer.line(name, line);
            name = "";
        }
        printer.line(
                "keydir",
                Units.bytes(found.keydir().bytes())
                        + String.format(
                                Locale.ROOT,
                                " of memory, %.0f%% full",
                                100 * found.keydir().load()));
        ImageFindings image = found.image();
        if (image != null) {
            printer.line("image", image.describe());
        }
        StoreFindings.Scrub scrub = found.scrub();
        if (scrub != null) {
            printer.line("scrub", "last complete pass " + scrub.describeAge() + " ago");
        }
        printer.line(
                "store",
                found.storeId() + ", manifest generation " + found.generation() + ", last write version "
                        + found.lastVersion());
    }

    private static void segments(StoreFindings found, ReportPrinter printer) {
        List<StoreFindings.Segment> segments = found.segments();
        if (segments.isEmpty()) {
            return;
        }
        Style style = printer.style();
        printer.heading(
                Units.counted(segments.size(), "segment") + (segments.size() > MAX_ROWS ? ", most garbage first" : ""));
        List<StoreFindings.Segment> rows = segments.size() <= MAX_ROWS
                ? segments
                : segments.stream()
                        .sorted(Comparator.comparingLong(
                                        (StoreFindings.Segment segment) -> segment.dead() + segment.tombstones())
                                .reversed())
                        .limit(MAX_ROWS)
                        .toList();
        TextTable table = new TextTable(">segment", "live and garbage", ">bytes", ">live", "state", "hint");
        long scale =
                segments.stream().mapToLong(StoreFindings.Segment::bytes).max().orElse(1);
        for (StoreFindings.Segment segment : rows) {
            long dead = segment.dead() + segment.tombstones();
            table.row(
                    Long.toString(segment.id()),
                    Bars.parts(segment.live(), dead, scale, BAR_WIDTH, style),
                    Units.bytes(segment.bytes()),
                    Units.percent(segment.live(), segment.live() + dead),
                    segment.damaged() ? style.bad("damaged") : segment.state(),
                    hint(found.isHintValid(segment), style));
        }
        printer.table(table);
        if (rows.size() < segments.size()) {
            printer.line(style.dim("and " + Units.count(segments.size() - rows.size()) + " more"));
        }
    }

    private static String hint(@Nullable Boolean trusted, Style style) {
        if (trusted == null) {
            return style.dim(style.none());
        }
        return trusted ? style.good(style.tick()) : style.bad(style.cross());
    }

    private static void spans(String title, List<StoreFindings.Span> spans, ReportPrinter printer) {
        if (spans.isEmpty()) {
            return;
        }
        printer.heading(title);
        long maxCount =
                spans.stream().mapToLong(StoreFindings.Span::count).max().orElse(1);
        for (StoreFindings.Span span : spans) {
            printer.line(Text.left(span.name(), 16)
                    + Bars.smooth(span.count(), maxCount, SPAN_BAR_WIDTH, printer.style()) + "  "
                    + Text.right(
                            Units.count(span.count()), Units.count(maxCount).length())
                    + printer.style().dim(Text.right(Units.bytes(span.bytes()), 12)));
        }
    }

    private static void keySpaces(@Nullable List<StoreFindings.Span> spaces, ReportPrinter printer) {
        if (spaces == null) {
            return;
        }
        printer.heading("largest key spaces");
        TextTable table = new TextTable("key space", ">keys", ">bytes");
        for (StoreFindings.Span space : spaces) {
            table.row(
                    Text.shorten(space.name(), MAX_KEY_WIDTH, printer.style()),
                    Units.count(space.count()),
                    Units.bytes(space.bytes()));
        }
        printer.table(table);
    }

    private void biggest(List<StoreFindings.LargeEntry> biggest, ReportPrinter printer) {
        if (biggest.isEmpty()) {
            return;
        }
        printer.heading("largest entries");
        TextTable table = new TextTable("key", ">key size", ">value size", "segment file");
        for (StoreFindings.LargeEntry big : biggest) {
            table.row(
                    KeySpaces.readable(big.key(), bytes.form(), MAX_KEY_WIDTH, printer.style()),
                    Units.bytes(big.keyLength()),
                    Units.bytes(big.valueLength()),
                    big.segment());
        }
        printer.table(table);
    }

    private static void merge(StoreFindings found, ReportPrinter printer) {
        MergePlan plan = found.merge();
        printer.heading("merge");
        if (plan.isEmpty()) {
            printer.line("'stave merge' would free nothing" + (found.blobs() == null ? "" : " in the segments"));
        } else {
            printer.line("'stave merge' would free " + printer.style().bold(Units.bytes(plan.reclaimableBytes()))
                    + ", and copy " + Units.bytes(plan.liveBytes()));
        }
        String blobs = BlobFindings.freedByMerge(found.blobs());
        if (blobs != null) {
            printer.line(blobs);
        }
        String skipped = found.skippedByMerge();
        if (skipped != null) {
            printer.line(skipped);
        }
    }

    private static void recovery(StoreFindings.Recovery recovery, ReportPrinter printer) {
        RecoveryReport report = recovery.report();
        printer.heading("time to open");
        printer.line(
                Units.duration(report.duration()) + " (read-only): " + (report.keydirRestored() ? "keydir image, " : "")
                        + report.segmentsFromHints() + " segments from hints, " + report.segmentsScanned()
                        + " scanned, " + Units.bytes(report.bytesScanned()) + " read");
        for (StoreFindings.Phase phase : recovery.phases()) {
            printer.line(Text.left(phase.name(), 10)
                    + Units.duration(Duration.ofNanos((long) (phase.millis() * 1e6)))
                    + (phase.bytes() == 0 ? "" : printer.style().dim(" for " + Units.bytes(phase.bytes()))));
        }
    }
}
