package io.stave.cli.inspect;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.segment.Drop;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A drop, as reports show it.
 *
 * @param segment the segment that holds its record
 * @param from the inclusive lower bound, formatted for display; null if there is none
 * @param to the exclusive upper bound; likewise
 */
public record DropFindings(
        long version,
        long segment,
        @Nullable String from,
        @Nullable String to) {

    /** What an unfinished drop means for the other figures of a report. */
    public static final String MEANING =
            "The dropped keys are gone for every reader. The next process that opens the store"
                    + " for writing frees their memory and disk space, and so does 'stave merge'.";

    private static final int MAX_ROWS = 10;
    private static final int MAX_KEY_WIDTH = 36;

    static DropFindings of(Drop drop, ByteEncoding form) {
        byte[] from = drop.range().from();
        byte[] to = drop.range().to();
        return new DropFindings(
                drop.sequence(),
                drop.segmentId(),
                from.length == 0 ? null : form.show(from),
                to == null ? null : form.show(to));
    }

    /** Returns null if there are none. */
    static @Nullable List<DropFindings> of(List<Drop> drops, ByteEncoding form) {
        return drops.isEmpty()
                ? null
                : drops.stream().map(drop -> of(drop, form)).toList();
    }

    static void show(@Nullable List<DropFindings> drops, ByteEncoding form, ReportPrinter printer) {
        if (drops == null) {
            return;
        }
        printer.heading(Units.counted(drops.size(), "unfinished drop"));
        TextTable table = new TextTable(">version", ">segment", "from", "to, exclusive");
        for (DropFindings drop : drops.subList(0, Math.min(drops.size(), MAX_ROWS))) {
            table.row(
                    Long.toString(drop.version),
                    Long.toString(drop.segment),
                    drop.from == null
                            ? "the first key"
                            : KeySpaces.readable(drop.from, form, MAX_KEY_WIDTH, printer.style()),
                    drop.to == null ? "the end" : KeySpaces.readable(drop.to, form, MAX_KEY_WIDTH, printer.style()));
        }
        printer.table(table);
        if (drops.size() > MAX_ROWS) {
            printer.line(printer.style().dim("and " + Units.count(drops.size() - MAX_ROWS) + " more"));
        }
    }
}
