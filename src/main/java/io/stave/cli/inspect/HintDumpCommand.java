package io.stave.cli.inspect;

import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.FileWindow;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import picocli.CommandLine.Command;

/** {@code stave hint dump}: lists the entries of a hint. */
@Command(
        name = "dump",
        header = "List the entries of a hint.",
        description = {
            "",
            "Prints the newest record of each key in the segment: offset, length, version, kind, key and"
                    + " expiry, sorted by offset. If a block is damaged, prints the entries before it in the order of"
                    + " the file, reports the damage on standard error, and exits with 3.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave hint dump my-store 7 | less",
            "  stave hint dump my-store 7 | sort -k2 -n | tail   the largest records"
        })
public final class HintDumpCommand extends DumpCommand {

    public HintDumpCommand(Terminal terminal) {
        super(terminal, true);
    }

    @Override
    HasAnomalies dump(SegmentFiles files, Consumer<Line> out) throws IOException {
        ListedSegment listed = files.listed();
        if (listed != null && (!listed.isSealed() || !files.directory().exists(files.hint()))) {
            return () -> List.of(Anomaly.noHint(files, listed));
        }
        try (HintReader hint = files.openHint()) {
            list(hint, out);
            return List::of;
        } catch (BadHintException e) {
            return () -> List.of(Anomaly.hint(files, e, Anomaly.RECOVERY_SCANS_SEGMENT));
        }
    }

    private void list(HintReader hint, Consumer<Line> out) throws BadHintException {
        HintWalk walk = hint.walk(0);
        HintCursor entry;
        try {
            entry = walk.next();
        } catch (BadHintException e) {
            // Sorting by offset needs every block, so list the blocks before the damage as they are stored.
            hint.readOnce(new FileWindow(), intact -> out.accept(line(intact)));
            throw e;
        }
        for (; entry != null; entry = walk.next()) {
            out.accept(line(entry));
        }
    }

    private Line line(HintCursor entry) {
        return new Line(
                entry.offset(),
                entry.recordLength(),
                entry.sequence(),
                HintDiff.kind(entry.kind()),
                false,
                Line.instant(entry.hasExpiry(), entry.expiry()),
                bytes.form().show(entry.key()),
                -1,
                null);
    }
}
