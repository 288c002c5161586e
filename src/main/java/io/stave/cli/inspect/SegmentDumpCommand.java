package io.stave.cli.inspect;

import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import java.io.IOException;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stave segment dump}: lists the records of a segment. */
@Command(
        name = "dump",
        header = "List the records of a segment.",
        description = {
            "",
            "Prints every record, overwritten and deleted ones too: offset, length, version, kind, key"
                    + " and expiry. A '+' means that more records of the same batch follow. Stops at damage, reports"
                    + " it on standard error, and exits with 3.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave segment dump my-store 7 | less",
            "  stave segment dump --values --utf8 my-store/0000000000000007.seg"
        })
public final class SegmentDumpCommand extends DumpCommand {

    @Option(names = "--values", description = "Print the values too.")
    private boolean values;

    public SegmentDumpCommand(Terminal terminal) {
        super(terminal, false);
    }

    @Override
    HasAnomalies dump(SegmentFiles files, Consumer<Line> out) throws IOException {
        return SegmentInspector.inspect(files, record -> out.accept(line(record)), null);
    }

    private Line line(RecordCursor record) {
        return new Line(
                record.offset(),
                record.length(),
                record.sequence(),
                HintDiff.kind(record.kind()),
                (record.flags() & RecordFormat.CONTINUES) != 0,
                Line.instant(record.hasExpiry(), record.expiry()),
                bytes.form().show(record.key()),
                record.valueLength(),
                values && !record.tombstone() ? bytes.form().show(record.value()) : null);
    }
}
