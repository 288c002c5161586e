package io.stave.cli.inspect;

import io.stave.cli.common.KeyOptions;
import io.stave.cli.common.RangeOptions;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.io.FileWindow;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code stave hint dump}: lists the entries of a hint. */
@Command(
        name = "dump",
        header = "List the entries of a hint.",
        description = {
            "",
            "Prints the newest record of each key in the segment: offset, length, version, kind, key and"
                    + " expiry, sorted by offset. If a block is damaged, prints all other entries in the order of"
                    + " the file, reports the damage on standard error, and exits with 3.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave hint dump my-store 7 | less",
            "  stave hint dump --space=users --prefix=a --limit=10 my-store 7",
            "  stave hint dump --space=orders --key-type=string,long my-store 7",
            "  stave hint dump my-store 7 | sort -k2 -n | tail   the largest records"
        })
public final class HintDumpCommand extends DumpCommand {

    @Mixin
    private final KeyOptions keys = new KeyOptions(bytes);

    @Mixin
    private final RangeOptions range = new RangeOptions();

    private @Nullable Bounds bounds;
    private long printed;

    public HintDumpCommand(Terminal terminal) {
        super(terminal, true);
    }

    @Override
    void parseOptions() {
        bounds = range.bounds(keys);
        if (range.limit() < 0) {
            throw usage("--limit must not be negative, got " + range.limit());
        }
        if (bounds != null && Bounds.compare(bounds.from(), bounds.to()) > 0) {
            throw usage("--from sorts after --to; keys are compared as unsigned bytes");
        }
    }

    @Override
    String readable(String key) {
        return keys.readable(key);
    }

    @Override
    void afterListing() {
        keys.reportMismatches(terminal);
    }

    @Override
    HasAnomalies dump(SegmentFiles files, Consumer<Line> out) throws IOException {
        ListedSegment listed = files.listed();
        if (listed != null && (!listed.isSealed() || !files.directory().exists(files.hint()))) {
            return () -> List.of(Anomaly.noHint(files, listed));
        }
        try (HintReader hint = files.openHint()) {
            List<BadHintException> damage = list(hint, out);
            return () -> damage.stream()
                    .map(e -> Anomaly.hint(files, e, Anomaly.RECOVERY_SCANS_SEGMENT))
                    .toList();
        } catch (BadHintException e) {
            return () -> List.of(Anomaly.hint(files, e, Anomaly.RECOVERY_SCANS_SEGMENT));
        }
    }

    private List<BadHintException> list(HintReader hint, Consumer<Line> out) throws IOException, BadHintException {
        try {
            hint.readOnce(new FileWindow(), entry -> {});
        } catch (BadHintException e) {
            // Sorting by offset needs every block, so list the intact ones as they are stored.
            List<BadHintException> damage = hint.salvage(entry -> print(entry, out));
            return damage.isEmpty() ? List.of(e) : damage;
        }
        HintWalk walk = hint.walk(0);
        for (HintCursor entry = walk.next(); entry != null && printed < range.limit(); entry = walk.next()) {
            print(entry, out);
        }
        return List.of();
    }

    private void print(KeyEntry entry, Consumer<Line> out) {
        if (printed < range.limit() && (bounds == null || bounds.contains(entry.key()))) {
            printed++;
            out.accept(line(entry));
        }
    }

    private Line line(KeyEntry entry) {
        return new Line(
                entry.offset(),
                entry.length(),
                entry.sequence(),
                HintDiff.kind(entry.kind()),
                false,
                Line.instant(entry.hasExpiry(), entry.expiry()),
                keys.inspected(entry.key()),
                -1,
                null);
    }
}
