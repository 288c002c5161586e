package io.stave.cli.commands;

import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.DesktopFiles;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.HintRebuild;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.Repair;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.segments.StoreFiles;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave repair}: makes a damaged store writable again. */
@Command(
        name = "repair",
        header = "Make a damaged store writable again, losing only what is damaged.",
        description = {
            "",
            "Copies each damaged segment and its hint to the directory 'quarantine' in the store, writes"
                    + " the intact records into new segments, and lists what is lost: byte ranges, and the keys if"
                    + " the hint names them. A key whose newest record is lost no longer exists afterwards. If no"
                    + " hint names the lost records, an older or deleted value may reappear. If lost bytes may have held a drop, the repair says so.",
            "",
            "A key whose blob file is missing is listed and deleted. The contents of blobs are not read.",
            "",
            "Lost records are taken from the leftovers of merges, if there are any. Keys that this may bring back"
                    + " after a delete are listed.",
            "",
            "A missing, damaged or stale MANIFEST is rebuilt from the segments, and so are hints."
                    + " Unusable tables of the keydir image are deleted.",
            "",
            "A torn write left at the end of the log by a crash is not damage: opening the store truncates it. Takes the lock"
                    + " of the store, and exits with 4 if another process has it open for writing. Exits with 0 after a repair, even if keys were lost."
                    + " --dry-run takes no lock, and exits with 3 if there is something to repair.",
            ""
        },
        footer = {"", "Examples:", "  stave repair --dry-run my-store", "  stave repair my-store"})
public final class RepairCommand extends ReportingCommand<RepairCommand.Findings> {

    static final int MAX_KEYS_SHOWN = 50;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Option(names = "--dry-run", description = "Show what a repair would do, and change nothing.")
    private boolean dryRun;

    /**
     * The result of a repair or a dry run.
     *
     * @param store the store directory
     * @param done whether the repair was performed
     * @param segments the damaged segments
     * @param keys the number of keys after the repair; null if none was performed
     * @param manifest null unless the MANIFEST is rebuilt
     * @param hints the damaged hints of intact segments
     * @param tables the unusable tables of the keydir image
     * @param unconfirmed the keys that are kept, but may have been deleted
     * @param blobs the keys that are deleted because their blob is missing, each with the name of that file
     * @param lostKeys the number of keys whose newest value is known to be lost
     * @param mayHaveHeldDrops the segments whose lost bytes may have held a drop, so that its keys may be back
     */
    public record Findings(
            String store,
            boolean done,
            List<Segment> segments,
            @Nullable Long keys,
            @Nullable RebuiltManifest manifest,
            List<String> hints,
            List<String> tables,
            List<ReportedKey> unconfirmed,
            List<ReportedKey> blobs,
            long lostKeys,
            List<String> mayHaveHeldDrops)
            implements HasExitCode {

        @Override
        public int exitCode() {
            return done || isEmpty() ? ExitCode.OK : ExitCode.CORRUPTION;
        }

        boolean isEmpty() {
            return segments.isEmpty() && manifest == null && hints.isEmpty() && tables.isEmpty() && blobs.isEmpty();
        }

        /**
         * A damaged segment.
         *
         * @param file the file name
         * @param reason a description of the damage
         * @param kept the number of records salvaged
         * @param lost the byte ranges that fail verification
         * @param cut the torn tail, which was never known to be durable and which opening the store would also
         *     truncate; null if there is none
         * @param records the records in the lost ranges according to the hint, except for dropped puts; null if no hint
         *     lists them
         */
        public record Segment(
                String file,
                String reason,
                long kept,
                List<Damage.Range> lost,
                Damage.@Nullable Range cut,
                @Nullable List<Key> records) {}

        /** A record in a lost range. Tombstones are not lost, because the repair recreates them. */
        public record Key(String key, long version, long offset, boolean tombstone) {}
    }

    public RepairCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected Findings find(ProgressReporter progress) throws IOException {
        progress.begin("reading every segment");
        if (dryRun) {
            return findings(Repair.plan(store()), null);
        }
        RepairPlan plan = Repair.run(store(), found -> announce(found, progress));
        if (plan.isEmpty()) {
            return findings(plan, null);
        }
        // A checkpoint whose data is intact must stay one.
        if (plan.changesSegments() || !plan.losses().blobs().isEmpty() || !StorePaths.isCheckpoint(store())) {
            deleteKeysWithoutBlob(plan, progress);
        }
        try (HintRebuild hints = HintRebuild.open(store())) {
            hints.writeMissing();
        }
        try (ReadOnlyStave repaired = openReadOnly(progress)) {
            return findings(plan, ((ReadOnlyEngine) repaired).visibleStats().keys());
        }
    }

    /** Opening the store also proves that it can be opened, and seals the log, which then needs hints too. */
    private void deleteKeysWithoutBlob(RepairPlan plan, ProgressReporter progress) {
        try (Stave store = openForMaintenance(Options.defaults(), progress)) {
            for (KeyRecord put : plan.losses().blobs()) {
                // Conditional, since the open may have truncated the record as part of a torn write.
                long unused = store.delete(put.key(), put.version(), WriteOptions.defaults());
            }
        }
    }

    /** Prints the plan to standard error before it is executed. */
    private void announce(RepairPlan plan, ProgressReporter progress) {
        if (plan.rebuild() != null) {
            progress.step("rebuilding the MANIFEST");
        }
        for (Damage damage : plan.damages()) {
            progress.step(Text.safe("repairing " + damage.file() + ", " + damage.reason()));
        }
    }

    private Findings findings(RepairPlan plan, @Nullable Long keys) {
        return new Findings(
                store().toString(),
                keys != null,
                plan.damages().stream().map(damage -> segment(damage, plan)).toList(),
                keys,
                RebuiltManifest.of(plan, bytes.form()),
                plan.hints().stream()
                        .map(segment -> HintFile.name(segment.id()))
                        .toList(),
                plan.tables(),
                ReportedKey.of(plan.unconfirmed(), bytes.form()),
                ReportedKey.of(plan.losses().blobs(), bytes.form()),
                plan.losses().keys(),
                plan.mayHaveHeldDrops());
    }

    private Findings.Segment segment(Damage damage, RepairPlan plan) {
        ByteEncoding form = bytes.form();
        List<Damage.LostRecord> records = damage.records();
        return new Findings.Segment(
                damage.file(),
                damage.reason(),
                damage.kept(),
                damage.lost(),
                damage.cut(),
                records == null
                        ? null
                        : records.stream()
                                .filter(record -> !plan.wasDropped(record))
                                .map(record -> new Findings.Key(
                                        form.show(record.key()), record.version(), record.offset(), record.tombstone()))
                                .toList());
    }

    @Override
    protected void show(Findings found, ReportPrinter printer) {
        Style style = printer.style();
        if (found.isEmpty()) {
            printer.line(style.good(style.tick()) + " nothing to repair: the MANIFEST and all segments are intact");
            if (hasBlobs()) {
                printer.line("A repair does not read blobs; 'stave verify' checks them.");
            }
            return;
        }
        if (found.manifest() != null) {
            found.manifest().show(printer, bytes.form());
        }
        if (!found.hints().isEmpty()) {
            printer.heading("damaged hints");
            found.hints().forEach(hint -> printer.line("rebuild", hint));
        }
        if (!found.tables().isEmpty()) {
            printer.heading("unusable tables of the keydir image");
            found.tables().forEach(table -> printer.line("delete", table));
        }
        for (Findings.Segment segment : found.segments()) {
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
            keys(segment, printer);
        }
        if (!found.blobs().isEmpty()) {
            printer.heading("missing blobs");
            printer.line("The values of these keys are in files that do not exist, so the repair deletes the keys.");
            ReportedKey.show(found.blobs(), printer, bytes.form());
        }
        if (!found.unconfirmed().isEmpty()) {
            printer.heading("unconfirmed keys");
            printer.line("These keys are kept, but may have been deleted: not all later writes are in the files.");
            printer.line("If you have added a segment from a backup, also check their values.");
            ReportedKey.show(found.unconfirmed(), printer, bytes.form());
        }
        if (!found.mayHaveHeldDrops().isEmpty()) {
            printer.heading("possibly lost drops");
            printer.line("The lost bytes of these segments may have held a drop, which no hint lists.");
            printer.line("If the application drops key spaces or ranges, check that they are still gone.");
            found.mayHaveHeldDrops().forEach(segment -> printer.line("segment", segment));
        }
        printer.heading(found.done() ? "repaired" : "a repair would do this; nothing was changed");
        printer.line("lost in total", total(found));
        String quarantine = Text.safe(found.store()) + "/" + Repair.QUARANTINE;
        if (found.keys() != null) {
            printer.line(style.good(style.tick()) + " the store is writable again, with "
                    + Units.counted(found.keys(), "key")
                    + (usesQuarantine(found) ? "; the damaged files are in " + quarantine : ""));
            if (found.lostKeys() > 0) {
                printer.line(
                        "A backup may have the lost values. When a checkpoint is next updated, its present content is kept in a subdirectory 'before-repair-N'.");
            }
        } else if (usesQuarantine(found)) {
            printer.line("the damaged files would be copied to " + quarantine);
        }
    }

    private boolean hasBlobs() {
        String[] blobs = store().toFile().list((directory, name) -> StoreFiles.isBlob(name));
        return blobs != null && blobs.length > 0;
    }

    /** Rebuilding a missing MANIFEST usually sets no file aside. */
    private boolean usesQuarantine(Findings found) {
        RebuiltManifest manifest = found.manifest();
        if (found.done()) {
            File[] kept =
                    store().resolve(Repair.QUARANTINE).toFile().listFiles(file -> !DesktopFiles.matches(file.toPath()));
            return (!found.segments().isEmpty() || manifest != null) && kept != null && kept.length > 0;
        }
        return !found.segments().isEmpty()
                || (manifest != null
                        && (Files.exists(store().resolve(ManifestFile.NAME))
                                || !manifest.leftovers().isEmpty()));
    }

    private static String total(Findings found) {
        String total = Units.counted(found.lostKeys(), "key");
        long unlisted = found.segments().stream()
                .filter(segment -> segment.records() == null)
                .count();
        unlisted += found.manifest() == null ? 0 : found.manifest().missingSegments();
        if (unlisted > 0) {
            total += ", and unknown keys in " + Units.counted(unlisted, "segment");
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

    private void keys(Findings.Segment segment, ReportPrinter printer) {
        List<Findings.Key> keys = segment.records();
        if (keys == null) {
            printer.line("keys", "unknown (no hint lists them); older or deleted values may reappear");
            return;
        }
        for (Findings.Key key : keys.subList(0, Math.min(MAX_KEYS_SHOWN, keys.size()))) {
            printer.line(
                    key.tombstone() ? "restored" : "lost key",
                    KeySpaces.readable(key.key(), bytes.form())
                            + printer.style()
                                    .dim("  version " + key.version()
                                            + (key.tombstone()
                                                    ? ", a tombstone: the deletion holds"
                                                    : ": lost, unless it was overwritten since")));
        }
        if (keys.size() > MAX_KEYS_SHOWN) {
            printer.line("", "and " + Units.count(keys.size() - MAX_KEYS_SHOWN) + " more: --json lists them all");
        }
        if (keys.isEmpty() && !segment.lost().isEmpty()) {
            printer.line("keys", "none: the lost records had been overwritten, deleted, dropped or copied");
        }
    }
}
