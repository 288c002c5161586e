package io.stave.cli.commands;

import io.stave.cli.common.ByteEncoding;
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
 * @param missingSegments the number of lost segments whose keys are unknown
 * @param endsAtBackup whether the newest segment comes from a backup, so that any later writes are lost
 */
public record RebuiltManifest(
        String reason,
        int intactSegments,
        long lastVersion,
        List<Rebuild.Leftover> leftovers,
        List<ReportedKey> undecided,
        List<String> warnings,
        int missingSegments,
        boolean endsAtBackup) {

    static @Nullable RebuiltManifest of(RepairPlan plan, ByteEncoding encoding) {
        Rebuild rebuild = plan.rebuild();
        if (rebuild == null) {
            return null;
        }
        return new RebuiltManifest(
                rebuild.reason(),
                plan.manifest().segments().size(),
                plan.manifest().sequenceCeiling(),
                rebuild.leftovers(),
                ReportedKey.of(rebuild.undecided(), encoding),
                rebuild.warnings(),
                rebuild.missingSegments(),
                rebuild.endsAtBackup());
    }

    void show(ReportPrinter printer, ByteEncoding encoding, int maxKeys) {
        printer.heading(ManifestFile.NAME);
        printer.line("damage", Text.safe(reason));
        printer.line("rebuilt from", Units.counted(intactSegments, "intact segment"));
        printer.line("versions", "continue after " + lastVersion + "; change consumers must start over");
        printer.line("other losses", "a segment that was lost with its hint may be gone without a trace");
        printer.line("backups", "keep them: they may have its records");
        leftovers.forEach(leftover -> printer.line("set aside", leftover.file() + ": " + leftover.reason()));
        warnings.forEach(warning -> printer.line("warning", warning));
        if (undecided.isEmpty()) {
            return;
        }
        printer.heading("undecided keys");
        printer.line("The files cannot tell whether these keys were deleted before a merge, so they are left absent.");
        printer.line("'stave segment dump' reads their values from the files in quarantine.");
        ReportedKey.show(undecided, printer, encoding, maxKeys);
    }
}
