package io.stave.cli.inspect;

import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWalk;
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
                    + " expiry, by offset. Stops at damage, reports it on standard error, and exits with 3.",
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
        super(terminal);
    }

    @Override
    HasAnomalies dump(SegmentFiles files, Consumer<Line> out) {
        try (HintReader hint = files.openHint()) {
            HintWalk walk = hint.walk(0);
            for (HintCursor entry = walk.next(); entry != null; entry = walk.next()) {
                out.accept(new Line(
                        entry.offset(),
                        entry.recordLength(),
                        entry.sequence(),
                        HintDiff.kind(entry.kind()),
                        false,
                        Line.instant(entry.hasExpiry(), entry.expiry()),
                        bytes.form().show(entry.key()),
                        -1,
                        null));
            }
            return List::of;
        } catch (BadHintException e) {
            return () -> List.of(Anomaly.hint(files, e, Anomaly.RECOVERY_SCANS_SEGMENT));
        }
    }
}
