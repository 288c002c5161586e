package io.stave.cli.inspect;

import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.HintHeader;
import io.stave.engine.format.segment.SegmentNames;
import java.io.IOException;
import java.util.Locale;
import picocli.CommandLine.Command;

/** {@code stave hint show}: what a hint says, and whether it is believed. */
@Command(
        name = "show",
        header = "Show what a hint contains, and whether it is valid.",
        description = {
            "",
            "Shows the header, the number and kinds of entries, the lengths of keys and records, and how"
                    + " much of the segment is live. If the hint is not valid: where it is wrong, what was expected"
                    + " and found, and what to do. Exits with 3 if the hint is damaged."
                    + " A file outside a store can be shown, too.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave hint show copied.hint",
            "  stave hint show my-store 7",
            "  stave hint show my-store/0000000000000007.hint",
            "  stave hint show --json my-store 7 | jq .trusted"
        })
public final class HintShowCommand extends OneSegment<HintFindings> {

    /** Writes to a terminal. */
    public HintShowCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    HintFindings find(SegmentFiles files, Progress progress) throws IOException {
        return new HintInspector(files).find(share(files, progress));
    }

    @Override
    protected void show(HintFindings found, ReportPrinter printer) {
        printer.heading(found.file());
        printer.line("verdict", verdict(found, printer.style()));
        printer.line("segment", segment(found.segment()));
        header(found, printer);
        show("entries", found.entries(), found.share(), found.segment(), printer);
        found.showAnomalies(printer);
    }

    private static String verdict(HintFindings found, Style style) {
        if (found.segment().isUnknown()) {
            return found.isSound()
                    ? style.good(style.tick() + " every checksum verifies")
                            + ": whether it is that of its segment only the store can tell"
                    : style.bad(style.cross() + " damaged");
        }
        if (found.length() == 0) {
            return style.dim("there is no such file");
        }
        if (!found.trusted()) {
            return style.bad(style.cross() + " not trusted") + ": an open would scan the segment instead";
        }
        return found.isSound()
                ? style.good(style.tick() + " trusted") + ": an open would read it instead of the segment"
                : style.bad(style.cross() + " trusted in part") + ": its entries are good, its "
                        + (found.filterTrusted() ? "index" : "filter") + " is not";
    }

    private static String segment(HintFindings.SegmentRef segment) {
        return segment.isUnknown()
                ? "unknown: the file lies in no store"
                : segment.file() + ", " + segment.state()
                        + (segment.length() == 0
                                ? ""
                                : ", " + Units.bytes(segment.length()) + ", digest " + segment.digest());
    }

    private static void header(HintFindings found, ReportPrinter printer) {
        HintHeader header = found.header();
        if (header == null) {
            return;
        }
        printer.line(
                "header",
                "format " + header.version() + ", store " + header.storeId() + ", segment "
                        + SegmentNames.number(header.segmentId()));
        printer.line(
                "made for",
                "a segment of " + Units.count(header.segmentLength()) + " bytes with digest "
                        + String.format("%016x", header.segmentDigest()));
        printer.line(
                "size",
                Units.bytes(found.length()) + ", of which filter " + Units.bytes(header.filterBytes())
                        + (header.entries() == 0
                                ? ""
                                : String.format(
                                        Locale.ROOT,
                                        " (%.1f bits a key)",
                                        8.0 * header.filterBytes() / header.entries())));
    }
}
