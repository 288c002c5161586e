package io.stave.cli.inspect;

import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave hint diff}: compares a hint with its segment. */
@Command(
        name = "diff",
        header = "Compare a hint with its segment, entry by entry.",
        description = {
            "",
            "Lists the keys whose newest record in the segment does not match the hint. A valid hint"
                    + " that differs from its segment is a bug in Stave: please report it. Exits with 3 if anything"
                    + " differs.",
            ""
        },
        footer = {"", "Examples:", "  stave hint diff my-store 7", "  stave hint diff --limit=10 --json my-store 7"})
public final class HintDiffCommand extends SingleSegmentCommand<HintDiff.Result> {

    private static final int MAX_KEY_WIDTH = 40;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Option(names = "--limit", paramLabel = "COUNT", description = "Number of differences to show. Default: 100.")
    private int limit = 100;

    public HintDiffCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    HintDiff.Result find(SegmentFiles files, ProgressReporter progress) throws IOException {
        rejectStandaloneFile(null);
        try (ReadableFile file = files.directory().open(files.segment())) {
            return new HintDiff(files, ManifestFile.read(files.directory()), bytes.form(), limit).compare(file);
        }
    }

    @Override
    protected void show(HintDiff.Result found, ReportPrinter printer) {
        Style style = printer.style();
        if (found.anomalies().isEmpty()) {
            printer.line((found.differing() == 0
                            ? style.good(style.tick()) + " no difference in "
                            : style.bad(style.cross()) + " " + Units.counted(found.differing(), "difference") + " in ")
                    + Units.counted(found.compared(), "record"));
        }
        TextTable table = new TextTable(">offset", "what", "key", "hint", "segment");
        for (HintDiff.Difference difference : found.differences()) {
            table.row(
                    Units.count(difference.offset()),
                    difference.kind().name().toLowerCase(Locale.ROOT),
                    KeySpaces.readable(difference.key(), bytes.form(), MAX_KEY_WIDTH, style),
                    difference.hint(),
                    difference.segment());
        }
        printer.table(table);
        if (found.differing() > found.differences().size()) {
            printer.line(style.dim(
                    "and " + Units.count(found.differing() - found.differences().size()) + " more"));
        }
        Anomaly.show(found.anomalies(), printer);
    }
}
