package io.stave.cli.commands;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.DiskRoom;
import io.stave.Options;
import io.stave.Stave;
import io.stave.backup.repository.BackupGenerations;
import io.stave.backup.repository.Repository;
import io.stave.cli.common.BackupTargets;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.Json;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.repair.CheckpointGenerations;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.Repair;
import io.stave.engine.repair.RepairPlan;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave repair}: makes a damaged store writable again. */
@Command(
        name = "repair",
        header = "Mend a damaged store, from its backups if it has any.",
        description = {
            "",
            "With --from, takes damaged or missing records and blobs from the backups, and keeps all newer writes."
                    + " Lost records are also taken from the leftovers of merges. Keys that this may bring back after a"
                    + " delete are listed.",
            "",
            "Copies each damaged file to the directory 'quarantine' in the store, writes the intact records into new"
                    + " segments, and lists what is still lost: byte ranges, and the keys if the hint names them. A key"
                    + " whose newest record or blob is lost no longer exists afterwards. If no hint names the lost"
                    + " records, an older or deleted value may reappear. If lost bytes may have held a drop, the repair"
                    + " says so.",
            "",
            "A missing, damaged or stale MANIFEST is rebuilt from the segments, and so are hints."
                    + " Unusable tables of the keydir image are deleted.",
            "",
            "A torn write left at the end of the log by a crash is not damage: opening the store truncates it. Takes the lock"
                    + " of the store, and exits with 4 if another process has it open for writing. Exits with 0 after a repair, even if keys were lost."
                    + " --dry-run takes no lock, and exits with 3 if there is something to repair.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave repair --dry-run --from=/backup/my-store my-store",
            "  stave repair --from=/backup/my-store my-store"
        })
public final class RepairCommand extends ReportingCommand<RepairFindings> {

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Option(names = "--dry-run", description = "Show what a repair would do, and change nothing.")
    private boolean dryRun;

    @Option(
            names = "--from",
            paramLabel = "TARGET",
            description = "The store's backups, which are searched from the newest on, or a checkpoint.")
    private @Nullable String from;

    @Option(names = "--backup", paramLabel = "BACKUP", description = "Search only this backup of TARGET.")
    private @Nullable String backup;

    @Option(
            names = "--no-loss",
            description =
                    "If records would be lost or in doubt, as they always are without the MANIFEST, change nothing and exit with 3.")
    private boolean noLoss;

    /** Where the report of a repair with losses was saved. If that has failed, all keys are printed. */
    private @Nullable Path report;

    private @Nullable RepairPlan approved;
    private boolean unsaved;
    private boolean refused;
    private boolean diskIsFull;

    public RepairCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected RepairFindings find(ProgressReporter progress) throws IOException {
        Path store = store();
        if (from == null) {
            if (backup != null) {
                throw usage("--backup needs --from");
            }
            return repair(List.of(), progress);
        }
        Path checkpoint = BackupTargets.asCheckpoint("--from", from);
        if (checkpoint == null) {
            try (Repository repository = BackupTargets.open("--from", from, false)) {
                List<String> ids = backup == null ? repository.list() : List.of(repository.find(backup));
                BackupGenerations generations = new BackupGenerations(repository, ids);
                if (!generations.iterator().hasNext()) {
                    throw new BackupException(Reason.ABSENT, "there is no backup that can be read in " + repository);
                }
                return repair(generations, progress);
            }
        } else if (backup != null || Files.isSameFile(checkpoint, store)) {
            throw usage(from + (backup == null ? " is the store itself" : " is a checkpoint, which has no --backup"));
        }
        try (CheckpointGenerations generations = CheckpointGenerations.open(checkpoint)) {
            return repair(generations, progress);
        }
    }

    /** A repair can fail after it has given up records, for example on a full disk. Nothing else would name them. */
    private RepairFindings repair(Iterable<Generation> backups, ProgressReporter progress) throws IOException {
        try {
            return planAndExecute(backups, progress);
        } catch (IOException | RuntimeException e) {
            if (approved != null && approved.hasLosses()) {
                progress.close();
                RepairPrinter.showFailed(
                        RepairFindings.of(store(), approved, null, bytes.form(), ExitCode.FAILED),
                        new ReportPrinter(terminal.err(), terminal.errStyle()),
                        bytes.form());
            }
            throw e;
        }
    }

    private RepairFindings planAndExecute(Iterable<Generation> backups, ProgressReporter progress) throws IOException {
        progress.begin("reading every segment and blob");
        Repair.Preview preview = dryRun ? Repair.preview(store(), backups) : null;
        RepairPlan plan =
                preview != null ? preview.plan() : Repair.run(store(), backups, found -> approve(found, progress));
        refused = refuses(plan);
        if (plan.isEmpty() || dryRun || refused) {
            return RepairFindings.of(
                    store(),
                    plan,
                    null,
                    bytes.form(),
                    preview == null ? 0 : preview.missingBytes(),
                    plan.isEmpty() ? ExitCode.OK : ExitCode.CORRUPTION);
        }
        // A checkpoint whose data is intact must stay one.
        if (plan.changesSegments() || !plan.losses().blobs().isEmpty() || !StorePaths.isCheckpoint(store())) {
            try (Stave store = openForMaintenance(Options.defaults(), progress)) {
                RepairedStore.deleteKeysWithoutBlob(store, plan);
                DiskRoom disk = store.health().disk();
                diskIsFull = disk != null && disk.spareBytes() == 0;
            }
        }
        RepairFindings found =
                RepairFindings.of(store(), plan, RepairedStore.finish(store()), bytes.form(), ExitCode.OK);
        if (plan.hasLosses()) {
            save(found);
        }
        return found;
    }

    /** Only the MANIFEST proves that no segment is missing. */
    private boolean refuses(RepairPlan plan) {
        return noLoss && (plan.hasLosses() || plan.rebuild() != null);
    }

    /** A second run cannot list the lost keys again. */
    private void save(RepairFindings found) {
        Path quarantine = store().resolve(Repair.QUARANTINE);
        Path file = quarantine.resolve("report.json");
        for (int number = 1; Files.exists(file); number++) {
            file = quarantine.resolve("report." + number + ".json");
        }
        try {
            Files.createDirectories(quarantine);
            try (OutputStream out = Files.newOutputStream(file, StandardOpenOption.CREATE_NEW)) {
                Json.print(found, out);
            }
            report = file;
        } catch (IOException e) {
            unsaved = true;
        }
    }

    /** Prints the plan to standard error before it is executed. */
    private boolean approve(RepairPlan plan, ProgressReporter progress) {
        if (refuses(plan)) {
            return false;
        }
        approved = plan;
        plan.copies().forEach(copy -> progress.step("mending " + copy.file()));
        if (plan.rebuild() != null) {
            progress.step("rebuilding the MANIFEST");
        }
        for (Damage damage : plan.damages()) {
            if (damage.backup() == null) {
                progress.step(Text.safe("repairing " + damage.file() + ", " + damage.reason()));
            }
        }
        return true;
    }

    @Override
    protected void show(RepairFindings found, ReportPrinter printer) {
        new RepairPrinter(printer, bytes.form(), unsaved ? Integer.MAX_VALUE : RepairPrinter.MAX_KEYS_SHOWN)
                .show(found, diskIsFull);
        if (report != null) {
            printer.line("The JSON report, with all keys, is in " + Text.safe(report.toString()));
        } else if (!found.done() && found.lostKeys() + found.unconfirmed().size() > 0) {
            printer.line("--json prints the JSON report, with all keys.");
        }
        if (backup == null && found.manifest() != null && found.manifest().endsAtBackup()) {
            printer.line(
                    "If this store was restored from an earlier backup, and has no backup of its own yet, this repair"
                            + " brings back the writes that the restore has undone. Restore that backup again instead.");
        }
        if (found.missingBytes() > 0) {
            printer.line("The disk may be too full for this repair. Free " + Units.bytes(found.missingBytes())
                    + " outside the store, or copy the store to a larger disk.");
        }
        if (refused) {
            printer.line("--no-loss has refused this repair"
                    + (found.manifest() == null ? "" : ", since only the MANIFEST proves that no segment is missing")
                    + ". To accept what it reports, run it without that option.");
        }
        if (from == null
                && !found.done()
                && (found.lostKeys() > 0 || !found.segments().isEmpty())) {
            printer.line("If the store has backups, add --from: the repair then takes lost records from them.");
        }
    }
}
