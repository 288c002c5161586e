package io.stave.cli.inspect;

import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.util.Locale;
import picocli.CommandLine.Command;

/** {@code stave segment show}: describes a segment and says whether it is valid. */
@Command(
        name = "show",
        header = "Show what a segment contains, and whether it is valid.",
        description = {
            "",
            "Shows the header, the compression, the number and kinds of records, the drops, the lengths of keys and values, and how"
                    + " much of the segment is live. Reads the whole segment. Exits with 3 if it is damaged."
                    + " A file outside a store can be shown, too.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave segment show my-store 7",
            "  stave segment show my-store/0000000000000007.seg"
        })
public final class SegmentShowCommand extends SingleSegmentCommand<SegmentFindings> {

    public SegmentShowCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    boolean needsManifest() {
        return false;
    }

    @Override
    SegmentFindings find(SegmentFiles files, ProgressReporter progress) throws IOException {
        return SegmentInspector.inspect(files, record -> {}, new SegmentUsageCache(progress, true).of(files));
    }

    @Override
    protected void show(SegmentFindings found, ReportPrinter printer) {
        Style style = printer.style();
        printer.heading(found.segment().file());
        printer.line("verdict", verdict(found, style));
        printer.line(
                "state",
                found.segment().state() + ", " + Units.bytes(found.fileLength()) + ", verified to "
                        + Units.count(found.verifiedTo()));
        SegmentFindings.Header header = found.header();
        if (header != null) {
            printer.line(
                    "header",
                    "store " + header.storeId() + ", segment " + header.segmentId()
                            + (header.predecessorId() == 0
                                    ? ""
                                    : header.predecessorLength() == 0
                                            ? ", preallocated to follow segment " + header.predecessorId()
                                            : ", follows segment " + header.predecessorId()
                                                    + " at offset "
                                                    + Units.count(header.predecessorLength())));
        }
        printer.line("digest", found.digest());
        SegmentFindings.Compression compression = found.compression();
        if (compression != null) {
            printer.line("zstd", describe(compression, found.verifiedTo()));
        }
        found.records().show("records", found.anomalies().stream().noneMatch(Anomaly::isCorruption), printer);
        found.records().showUsage(found.share(), found.segment(), printer);
        DropRecord.show(found.drops(), printer);
        found.showAnomalies(printer);
    }

    private static String describe(SegmentFindings.Compression compression, long length) {
        Long uncompressed = compression.uncompressedBytes();
        Integer dictionary = compression.dictionaryBytes();
        String ratio = uncompressed == null
                ? "compressed, ratio unknown"
                : String.format(Locale.ROOT, "ratio %.2f: ", compression.ratio()) + Units.bytes(uncompressed)
                        + " compressed to " + Units.bytes(length);
        if (dictionary == null) {
            return ratio + "; the dictionary is lost";
        }
        return ratio
                + (dictionary == 0
                        ? "; no dictionary"
                        : "; dictionary of " + Units.bytes(dictionary) + ", stored twice");
    }

    private static String verdict(SegmentFindings found, Style style) {
        return found.anomalies().stream().anyMatch(Anomaly::isCorruption)
                ? style.bad(style.cross() + " damaged")
                : style.good(style.tick() + " all records are valid");
    }
}
