package io.stave.cli.inspect;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.internal.Bounds;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A record that begins or ends a drop.
 *
 * @param kind drop or drop-end
 * @param description the keys of a drop in words, or which drop ends
 */
public record DropRecord(long offset, long version, String kind, String description) {

    private static final int MAX_ROWS = 20;

    static DropRecord of(RecordCursor record) {
        if (record.kind() != RecordKind.DROP) {
            String ended = "of the drop with version " + Drop.ended(record.value());
            return new DropRecord(record.offset(), record.sequence(), "drop-end", ended);
        }
        Bounds range = new Bounds(record.key(), Drop.upperBound(record.value()), false);
        return new DropRecord(
                record.offset(), record.sequence(), "drop", DropFindings.describe(range, ByteEncoding.AUTO));
    }

    static void show(@Nullable List<DropRecord> records, ReportPrinter printer) {
        if (records == null) {
            return;
        }
        printer.heading("drops");
        TextTable table = new TextTable(">offset", ">version", "kind", "keys");
        for (DropRecord record : records.subList(0, Math.min(records.size(), MAX_ROWS))) {
            table.row(Long.toString(record.offset), Long.toString(record.version), record.kind, record.description);
        }
        printer.table(table);
        if (records.size() > MAX_ROWS) {
            printer.line(printer.style()
                    .dim("and " + Units.count(records.size() - MAX_ROWS) + " more: --json lists them all"));
        }
    }
}
