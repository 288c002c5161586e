package io.stave.cli.commands;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What {@code stave repair} reports about rebuilding the MANIFEST; see {@link Rebuild}.
 *
 * @param intactSegments the number of segments that are listed as they are
 * @param lastVersion new writes get higher versions than this
 */
public record RebuiltManifest(
        String reason,
        int intactSegments,
        long lastVersion,
        List<Rebuild.Leftover> leftovers,
        List<Undecided> undecided,
        List<String> warnings) {

    /** A key that is left absent, and where its value is in quarantine. */
    public record Undecided(String key, long version, String file, long offset) {}

    static @Nullable RebuiltManifest of(RepairPlan plan, ByteEncoding encoding) {
        Rebuild rebuild = plan.rebuild();
        if (rebuild == null) {
            return null;
        }
        List<Undecided> undecided = rebuild.undecided().stream()
                .map(put -> new Undecided(encoding.show(put.key()), put.version(), put.file(), put.offset()))
                .toList();
        return new RebuiltManifest(
                rebuild.reason(),
                plan.manifest().segments().size(),
                plan.manifest().sequenceCeiling(),
                rebuild.leftovers(),
                undecided,
                rebuild.warnings());
    }

    void show(ReportPrinter printer, ByteEncoding encoding) {
        printer.heading(ManifestFile.NAME);
        printer.line("damage", Text.safe(reason));
        printer.line("rebuilt from", Units.counted(intactSegments, "intact segment"));
        printer.line("versions", "continue after " + lastVersion + "; change consumers must start over");
        leftovers.forEach(leftover -> printer.line("set aside", leftover.file() + ": " + leftover.reason()));
        warnings.forEach(warning -> printer.line("warning", warning));
        if (undecided.isEmpty()) {
            return;
        }
        printer.heading("undecided keys");
        printer.line("The files cannot tell whether these keys were deleted before a merge, so they are left absent.");
        printer.line("'stave segment dump' reads their values from the files in quarantine.");
        for (Undecided put : undecided.subList(0, Math.min(RepairCommand.MAX_KEYS_SHOWN, undecided.size()))) {
            printer.line(
                    "key",
                    KeySpaces.readable(put.key, encoding)
                            + printer.style().dim("  " + put.file + " at offset " + put.offset));
        }
        if (undecided.size() > RepairCommand.MAX_KEYS_SHOWN) {
            printer.line(
                    "",
                    "and " + Units.count(undecided.size() - RepairCommand.MAX_KEYS_SHOWN)
                            + " more: --json lists them all");
        }
    }
}
