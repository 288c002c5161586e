package io.stave.cli.inspect;

import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintHeader;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stave hint show}: describes hints and says whether they are valid. */
@Command(
        name = "show",
        header = "Show what a hint contains, and whether it is valid.",
        description = {
            "",
            "Shows the header, the number and kinds of entries, the lengths of keys and records, and how"
                    + " much of the segment is live. For a damaged hint it shows the offset, what was expected"
                    + " and found, and what to do, and exits with 3. Files outside a store can be shown too."
                    + " For a directory or several arguments, --json prints an array named 'hints'.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave hint show my-store 7",
            "  stave hint show my-store/0000000000000007.hint copied.hint",
            "  stave hint show hints/damaged",
            "  stave hint show --json my-store 7 | jq .trusted"
        })
public final class HintShowCommand extends ReportingCommand<HintShowCommand.Hints> {

    @Parameters(index = "1..*", paramLabel = "SEGMENT", description = InspectionTarget.SEGMENTS_DESCRIPTION)
    private List<String> more = new ArrayList<>();

    /** The findings for each hint, in the order of the arguments. */
    public record Hints(List<HintFindings> hints) implements HasAnomalies {
        @Override
        public List<Anomaly> anomalies() {
            return hints.stream().flatMap(hint -> hint.anomalies().stream()).toList();
        }
    }

    /** Whether the arguments name exactly one hint. The shape of the JSON must not depend on a directory's content. */
    private boolean single;

    public HintShowCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected Hints find(ProgressReporter progress) throws IOException {
        List<InspectionTarget> targets = InspectionTarget.resolve(path(), more, HintFile.SUFFIX);
        single = targets.size() == 1 && (targets.get(0).segment() != null || Files.isRegularFile(path()));
        SegmentUsageCache shares = new SegmentUsageCache(progress, single);
        SegmentFiles.Inspector<HintFindings> inspect = files -> {
            HintFindings.SegmentUsage share = shares.of(files);
            progress.begin("reading " + files.hint());
            return new HintInspector(files).requireSegment().find(share);
        };
        List<HintFindings> found = new ArrayList<>();
        for (InspectionTarget target : readable(targets)) {
            if (target.standalone()) {
                found.add(SegmentFiles.inspectStandalone(target.path(), inspect));
                continue;
            }
            try (StoreView view = StoreView.open(target.path())) {
                String name = target.segment();
                if (name != null) {
                    found.add(view.find(view.segment(name), inspect));
                    continue;
                }
                view.forEach((segment, file) -> {
                    HintFindings hint = inspect.inspect(new SegmentFiles(view.directory(), segment));
                    if (segment.isSealed() && (hint.anomalies().isEmpty() || view.isStillListed(segment.id()))) {
                        found.add(hint);
                    }
                });
            }
        }
        return new Hints(found);
    }

    private List<InspectionTarget> readable(List<InspectionTarget> targets) throws IOException {
        List<InspectionTarget> readable = new ArrayList<>();
        for (InspectionTarget target : targets) {
            readable.addAll(
                    target.standalone()
                            ? List.of(target)
                            : ManifestFallback.of(target.path()).hints(target, terminal));
        }
        return readable;
    }

    @Override
    protected Record document(Hints found) {
        return single ? found.hints().get(0) : found;
    }

    @Override
    protected void show(Hints found, ReportPrinter printer) {
        for (HintFindings hint : found.hints()) {
            printer.heading(Text.safe(single ? hint.file() : hint.path()));
            printer.line("verdict", verdict(hint, printer.style()));
            if (hint.segment().isUnknown() && hint.anomalies().stream().anyMatch(Anomaly::isOtherFileType)) {
                hint.showAnomalies(printer);
                continue;
            }
            printer.line("segment", segment(hint.segment()));
            header(hint, printer);
            RecordStats entries = hint.entries();
            if (entries == null) {
                printer.line("entries", "unknown");
            } else {
                entries.show("entries", hint.entriesComplete(), printer);
                entries.showUsage(hint.share(), hint.segment(), printer);
            }
            hint.showAnomalies(printer);
        }
        if (!single) {
            long damaged = found.hints().stream()
                    .filter(hint -> hint.exitCode() != ExitCode.OK)
                    .count();
            printer.heading(Units.counted(found.hints().size(), "hint") + ", " + Units.count(damaged) + " damaged");
        }
    }

    private static String verdict(HintFindings found, Style style) {
        if (found.anomalies().stream().anyMatch(Anomaly::isUnsupportedVersion)) {
            return style.bad(style.cross() + " unsupported format version") + ": this release cannot read it";
        }
        if (found.segment().isUnknown()) {
            if (found.anomalies().stream().anyMatch(Anomaly::isOtherFileType)) {
                return style.bad(style.cross() + " not a hint file");
            }
            return found.isValid()
                    ? style.good(style.tick() + " checksums are valid") + ", but it was not compared with its segment"
                    : style.bad(style.cross() + " damaged");
        }
        if (found.anomalies().stream()
                .anyMatch(anomaly -> anomaly.file().equals(found.segment().file()))) {
            return style.bad(style.cross() + " unusable") + ": its segment is missing";
        }
        if (found.isMissing()) {
            return style.dim("no such file");
        }
        if (!found.trusted()) {
            return style.bad(style.cross() + " damaged") + ": recovery would scan the segment instead";
        }
        return found.isValid()
                ? style.good(style.tick() + " valid") + ": recovery can read it instead of the segment"
                : style.bad(style.cross() + " partly damaged") + ": the entries are valid, the "
                        + (found.filterTrusted() ? "index" : "Bloom filter") + " is not";
    }

    private static String segment(HintFindings.SegmentRef segment) {
        if (segment.isUnknown()) {
            return "unknown: the file is not in a store, or not in its MANIFEST";
        }
        boolean sealed = segment.state().equals("sealed");
        return segment.id() + ", " + segment.state()
                + (sealed ? ", " + Units.bytes(segment.length()) + ", digest " + segment.digest() : "");
    }

    private static void header(HintFindings found, ReportPrinter printer) {
        HintHeader header = found.header();
        if (header == null) {
            return;
        }
        printer.line(
                "header",
                "format " + header.version() + ", store " + header.storeId() + ", segment " + header.segmentId());
        printer.line(
                "built for",
                "a segment of " + Units.count(header.segmentLength()) + " bytes with digest "
                        + String.format("%016x", header.segmentDigest()));
        printer.line(
                "size",
                Units.bytes(found.length()) + ", including a Bloom filter of " + Units.bytes(header.filterBytes())
                        + (header.entries() == 0
                                ? ""
                                : String.format(
                                        Locale.ROOT,
                                        " (%.1f bits per key)",
                                        8.0 * header.filterBytes() / header.entries())));
    }
}
