package io.stave.cli.commands;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.DesktopFiles;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Repair;
import io.stave.engine.segments.StoreFiles;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;

/** Prints the {@link RepairFindings} for an operator. */
final class RepairPrinter {

    static final int MAX_KEYS_SHOWN = 50;

    private final ReportPrinter printer;
    private final ByteEncoding form;
    private final int maxKeys;

    RepairPrinter(ReportPrinter printer, ByteEncoding form, int maxKeys) {
        this.printer = printer;
        this.form = form;
        this.maxKeys = maxKeys;
    }

    /** Prints what a restore with {@code --salvage} has found, with all keys, since it cannot be run again for them. */
    static void showSalvage(RepairFindings found, ReportPrinter printer) {
        showAllLosses(found, printer, ByteEncoding.AUTO, "salvage");
        printer.flush();
    }

    /** Prints what a repair that has failed was to give up, with all keys. */
    static void showFailed(RepairFindings found, ReportPrinter printer, ByteEncoding form) {
        showAllLosses(found, printer, form, "the repair has not finished");
        printer.line("Keep this report: these losses may be final already, and a second run then does not list them.");
        printer.flush();
    }

    private static void showAllLosses(RepairFindings found, ReportPrinter printer, ByteEncoding form, String outcome) {
        new RepairPrinter(printer, form, Integer.MAX_VALUE).showDamage(found);
        printer.heading(outcome);
        printer.line("lost in total", total(found));
    }

    /** {@code diskIsFull} says whether the repaired store has no room for puts. */
    void show(RepairFindings found, boolean diskIsFull) {
        Style style = printer.style();
        if (found.isEmpty()) {
            printer.line(style.good(style.tick())
                    + " nothing to repair: the MANIFEST and all segments and blobs are intact");
        } else {
            showDamage(found);
            showOutcome(found, diskIsFull);
        }
    }

    private void showDamage(RepairFindings found) {
        if (found.manifest() != null) {
            found.manifest().show(printer, form, maxKeys);
        }
        if (!found.hints().isEmpty()) {
            printer.heading("damaged hints");
            found.hints().forEach(hint -> printer.line("rebuild", hint));
        }
        if (!found.tables().isEmpty()) {
            printer.heading("unusable tables of the keydir image");
            found.tables().forEach(table -> printer.line("delete", table));
        }
        for (RepairFindings.Segment segment : found.segments()) {
            printer.heading(segment.file());
            printer.line("damage", Text.safe(segment.reason()));
            printer.line("kept", Units.counted(segment.kept(), "record"));
            for (Damage.Range lost : segment.lost()) {
                printer.line("lost", bytes(lost));
            }
            if (segment.cut() != null) {
                printer.line(
                        "cut off",
                        bytes(segment.cut())
                                + ": torn tail, never known to be durable; opening the store also truncates it");
            }
            keys(segment);
        }
        if (!found.restored().isEmpty()) {
            printer.heading("taken from backups");
            found.restored().forEach(this::restored);
        }
        if (!found.blobs().isEmpty()) {
            printer.heading("missing or damaged blobs");
            printer.line(
                    "The values of these keys are in files that are missing or damaged, so the repair deletes the keys.");
            ReportedKey.show(found.blobs(), printer, form, maxKeys);
        }
        if (!found.unconfirmed().isEmpty()) {
            printer.heading("unconfirmed keys");
            printer.line("These keys are kept, but may have been deleted: not all later writes are in the files.");
            printer.line("If they come from a backup, also check their values.");
            ReportedKey.show(found.unconfirmed(), printer, form, maxKeys);
        }
        if (!found.mayHaveHeldDrops().isEmpty()) {
            printer.heading("possibly lost drops");
            printer.line("The lost bytes of these segments may have held a drop, which no hint lists.");
            printer.line("If the application drops key spaces or ranges, check that they are still gone.");
            found.mayHaveHeldDrops().forEach(segment -> printer.line("segment", segment));
        }
    }

    private void showOutcome(RepairFindings found, boolean diskIsFull) {
        Style style = printer.style();
        printer.heading(found.done() ? "repaired" : "a repair would do this; nothing was changed");
        printer.line("lost in total", total(found));
        String quarantine = Text.safe(found.store()) + "/" + Repair.QUARANTINE;
        if (found.keys() != null) {
            printer.line(style.good(style.tick()) + (diskIsFull ? " the store opens" : " the store is writable")
                    + " again, with "
                    + Units.counted(found.keys(), "key")
                    + (usesQuarantine(found) ? "; the damaged files are in " + quarantine : ""));
            if (diskIsFull) {
                printer.line("The disk is full: puts fail, and deletes may fail too. "
                        + (usesQuarantine(found) ? "Move " + quarantine + " to another disk, or free" : "Free")
                        + " space outside the store.");
            } else if (usesQuarantine(found) && Files.exists(Path.of(found.store(), StoreFiles.RESERVE))) {
                printer.line("If the disk is nearly full, move " + quarantine
                        + " to another one: even deletes may need its space.");
            }
            if (found.lostKeys() > 0) {
                printer.line(
                        "A backup may have values of the lost keys. A second repair cannot bring them back: restore the"
                                + " backup into another directory, and copy them from there. The last backup from before this repair is"
                                + " kept until you delete it; a checkpoint keeps it in a subdirectory 'before-repair-N'.");
            }
        } else if (usesQuarantine(found)) {
            printer.line("the damaged files would be copied to " + quarantine);
        }
    }

    private void restored(RepairFindings.Restored taken) {
        String source = printer.style().dim("  " + Text.safe(taken.backup()));
        Long records = taken.records();
        printer.line(
                records == null ? "mended" : "recovered",
                (records == null ? "" : Units.counted(records, "record") + " from ") + taken.file() + source);
    }

    /** Rebuilding a missing MANIFEST usually sets no file aside. */
    private static boolean usesQuarantine(RepairFindings found) {
        RebuiltManifest manifest = found.manifest();
        if (found.done()) {
            File[] kept = Path.of(found.store())
                    .resolve(Repair.QUARANTINE)
                    .toFile()
                    .listFiles(file -> !DesktopFiles.matches(file.toPath()));
            boolean changed = !found.segments().isEmpty()
                    || manifest != null
                    || !found.restored().isEmpty()
                    || !found.blobs().isEmpty();
            return changed && kept != null && kept.length > 0;
        }
        return !found.segments().isEmpty()
                || found.restored().stream()
                        .anyMatch(
                                taken -> taken.records() == null && Files.exists(Path.of(found.store(), taken.file())))
                || (manifest != null
                        && (Files.exists(Path.of(found.store()).resolve(ManifestFile.NAME))
                                || !manifest.leftovers().isEmpty()));
    }

    private static String total(RepairFindings found) {
        String total = Units.counted(found.lostKeys(), "key");
        long unlisted = found.segments().stream()
                .filter(segment -> segment.records() == null)
                .count();
        unlisted += found.manifest() == null ? 0 : found.manifest().missingSegments();
        if (unlisted > 0) {
            total = "an unknown number of keys in " + Units.counted(unlisted, "segment")
                    + (found.lostKeys() == 0 ? "" : ", and " + total + " by name");
        } else if (found.manifest() != null) {
            total += " that the remaining files show";
        }
        if (found.manifest() != null && found.manifest().endsAtBackup()) {
            total += ", and any writes after the backup";
        }
        if (!found.unconfirmed().isEmpty()) {
            total += "; " + Units.counted(found.unconfirmed().size(), "key") + " unconfirmed";
        }
        if (!found.mayHaveHeldDrops().isEmpty()) {
            total += "; dropped keys may be back";
        }
        boolean warned =
                found.manifest() != null && !found.manifest().warnings().isEmpty();
        return warned ? total + "; see also the warnings above" : total;
    }

    private static String bytes(Damage.Range range) {
        return "bytes " + Units.count(range.from()) + " to " + Units.count(range.to()) + ", "
                + Units.bytes(range.to() - range.from());
    }

    private void keys(RepairFindings.Segment segment) {
        List<RepairFindings.Key> records = segment.records();
        if (records == null) {
            printer.line("keys", "unknown (no hint lists them); older or deleted values may reappear");
            return;
        }
        List<RepairFindings.Key> keys = records.stream()
                .filter(key -> key.lost() || key.tombstone())
                .sorted(Comparator.comparing(RepairFindings.Key::tombstone))
                .toList();
        for (RepairFindings.Key key : keys.subList(0, Math.min(maxKeys, keys.size()))) {
            printer.line(
                    key.tombstone() ? "restored" : "lost key",
                    KeySpaces.readable(key.key(), form)
                            + printer.style()
                                    .dim("  version " + key.version()
                                            + (key.tombstone() ? ", a tombstone: the key stays deleted" : "")));
        }
        if (keys.size() > maxKeys) {
            printer.line("", "and " + Units.count(keys.size() - maxKeys) + " more: the JSON report lists them all");
        }
        if (keys.isEmpty() && !segment.lost().isEmpty()) {
            printer.line(
                    "keys",
                    "none: the lost records had been overwritten, deleted or dropped, or another file has them");
        }
    }
}
