package io.stave.cli.inspect;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.segment.Drop;
import io.stave.internal.Bounds;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A drop, as reports show it.
 *
 * @param segment the segment that holds its record
 * @param from the inclusive lower bound, formatted for display; null if there is none
 * @param to the exclusive upper bound; likewise
 * @param description the range in words
 */
public record DropFindings(
        long version,
        long segment,
        @Nullable String from,
        @Nullable String to,
        String description) {

    /** What an unfinished drop means for the other figures of a report. */
    public static final String MEANING =
            "The dropped keys are gone for every reader. 'stave merge' frees their disk space now. A process"
                    + " that keeps the store open for writing treats them like other garbage.";

    private static final int MAX_ROWS = 10;
    private static final int MAX_KEY_WIDTH = 36;

    static DropFindings of(Drop drop, ByteEncoding form) {
        byte[] from = drop.range().from();
        byte[] to = drop.range().to();
        return new DropFindings(
                drop.sequence(),
                drop.segmentId(),
                from.length == 0 ? null : form.show(from),
                to == null ? null : form.show(to),
                describe(drop.range(), form));
    }

    /** The upper bound of a prefix or a key space is not a key that the application would recognize. */
    static String describe(Bounds range, ByteEncoding form) {
        byte[] from = range.from();
        byte[] to = range.to();
        String space = form == ByteEncoding.AUTO ? KeySpaces.nameOf(from) : null;
        byte[] spacePrefix = (space + '\0').getBytes(StandardCharsets.UTF_8);
        boolean toEndOfSpace = space != null && Arrays.equals(to, Bounds.endOfPrefix(spacePrefix));
        boolean fromStartOfSpace = space != null && from.length == spacePrefix.length;
        if (fromStartOfSpace && toEndOfSpace) {
            return "the key space [" + space + "]";
        }
        if (Arrays.equals(to, Bounds.endOfPrefix(from))) {
            return from.length == 0 ? "all keys" : "keys that start with " + readable(from, form);
        }
        String first = fromStartOfSpace ? "the start of [" + space + "]" : readable(from, form);
        String last =
                toEndOfSpace ? "the end of [" + space + "]" : to == null ? "the end" : "before " + readable(to, form);
        return "from " + (from.length == 0 ? "the first key" : first) + " to " + last;
    }

    private static String readable(byte[] key, ByteEncoding form) {
        return KeySpaces.readable(form.show(key), form, MAX_KEY_WIDTH, Style.PLAIN);
    }

    /** Returns null if there are none. */
    static @Nullable List<DropFindings> of(List<Drop> drops, ByteEncoding form) {
        return drops.isEmpty()
                ? null
                : drops.stream().map(drop -> of(drop, form)).toList();
    }

    static void show(@Nullable List<DropFindings> drops, ReportPrinter printer) {
        if (drops == null) {
            return;
        }
        printer.heading(Units.counted(drops.size(), "unfinished drop"));
        TextTable table = new TextTable(">version", ">segment", "keys");
        for (DropFindings drop : drops.subList(0, Math.min(drops.size(), MAX_ROWS))) {
            table.row(Long.toString(drop.version), Long.toString(drop.segment), drop.description);
        }
        printer.table(table);
        if (drops.size() > MAX_ROWS) {
            printer.line(printer.style().dim("and " + Units.count(drops.size() - MAX_ROWS) + " more"));
        }
    }
}
