package io.stave.cli.inspect;

import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.RecordVisitor;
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
        RecordVisitor print = new RecordVisitor() {
            @Override
            public void record(RecordCursor record) {
                out.accept(line(record));
            }

            @Override
            public void dropRecord(RecordCursor record) {
                out.accept(dropLine(record));
            }
        };
        return SegmentInspector.inspect(files, print, null);
    }

    /** Shows the lower bound as the key, and the rest as the value. */
    private Line dropLine(RecordCursor record) {
        boolean begins = record.kind() == RecordKind.DROP;
        byte[] to = begins ? Drop.upperBound(record.value()) : null;
        String rest = !begins
                ? "of version " + Drop.ended(record.value())
                : to == null ? "and all later keys" : "to " + bytes.form().show(to);
        return new Line(
                record.offset(),
                record.length(),
                record.sequence(),
                HintDiff.kind(record.kind()),
                (record.flags() & RecordFormat.CONTINUES) != 0,
                null,
                bytes.form().show(record.key()),
                -1,
                rest);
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
                values && record.isPut() ? bytes.form().show(record.value()) : null);
    }
}
