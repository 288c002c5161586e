package io.stave.cli.backup;

import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupGenerations;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoreRestore;
import io.stave.cli.commands.RepairFindings;
import io.stave.cli.commands.RepairedStore;
import io.stave.cli.common.ServerSupport;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave backup restore}. */
@Command(
        name = "restore",
        header = "Restore a backup into the directory of a new store or server.",
        description = {
            "",
            "The restored store or server can make its backups in the same TARGET. For a server, then run 'stave serve"
                    + " --data DIR', or 'stave cluster create' to start a cluster from it. An interrupted restore"
                    + " resumes when it is run again. Exits with 3 if the backup is damaged.",
            ""
        })
public final class BackupRestoreCommand extends TargetCommand {

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "BACKUP",
            description = "Backup name or name prefix. Default: the newest.")
    private @Nullable String backup;

    @Option(names = "--store", paramLabel = "DIR", description = "Directory for the new store. It must not hold one.")
    private @Nullable Path store;

    @Option(
            names = "--data",
            paramLabel = "DIR",
            description = "Directory for the new server. Default without --store: $$STAVE_DATA, or else stave-data.")
    private @Nullable Path data;

    @Option(
            names = "--salvage",
            description = "Restore the intact records of a damaged backup, take the rest from other backups, and list"
                    + " the losses. Exits with 3 if there are any.")
    private boolean salvage;

    private int exitCode = ExitCode.OK;

    public BackupRestoreCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    int run(ProgressReporter progress) throws IOException {
        checkNotBoth(store, data);
        try (Repository repository = open(false)) {
            String id = repository.find(backup);
            Backup found = salvage ? repository.readDespiteDamage(id) : repository.read(id);
            List<String> all = repository.list();
            if (backup == null) {
                warnOfOtherSeries(all, id);
            }
            progress.begin("restoring " + id);
            if (store != null) {
                restoreStore(repository, id, found, store, progress);
                printLaterBackups(all, id);
            } else if (found.isOfStore()) {
                throw usage("this is the backup of a store: name its new directory with --store=DIR");
            } else {
                restoreServer(repository, id, found, data == null ? defaultData() : data, progress);
            }
            return exitCode;
        }
    }

    /** Nothing shows whether a restored copy has replaced its original, or was a rehearsal. */
    private void warnOfOtherSeries(List<String> all, String id) {
        all.stream()
                .filter(other -> !Backup.server(other).equals(Backup.server(id)))
                .reduce((older, newer) -> newer)
                .ifPresent(last -> warn("the newest backup is that of a restored copy. If that was only a rehearsal,"
                        + " restore the last backup from before it instead: " + last
                        + ". That one may have writes which the restore was meant to undo"));
    }

    private void restoreStore(Repository repository, String id, Backup found, Path path, ProgressReporter progress) {
        try {
            if (salvage) {
                StoreRestore.checkIsOfStore(found);
                StoreRestore.checkOutside(path, repository);
                salvage(repository, id, found, Backup.STORE, path, progress);
            } else {
                StoreRestore.into(path, repository, found, progress::at);
            }
        } catch (IllegalArgumentException e) {
            throw usage(e.getMessage());
        } catch (IOException e) {
            throw StoreRestore.failure(path, e);
        }
        printRestored(found, path, progress);
    }

    private void printLaterBackups(List<String> all, String id) {
        all.stream()
                .filter(other -> Backup.server(other).equals(Backup.server(id)) && other.compareTo(id) > 0)
                .findFirst()
                .ifPresent(
                        next -> print(
                                "The backups from " + next + " on have later writes. If those were bad, copy"
                                        + " what you need from them. Then run 'stave backup delete', so that no restore or repair brings them back"));
    }

    private void restoreServer(Repository repository, String id, Backup found, Path path, ProgressReporter progress)
            throws IOException {
        String damage = ServerSupport.require("this is the backup of a server, which")
                .restore(
                        repository,
                        found,
                        path,
                        salvage ? (source, into) -> salvage(repository, id, found, source, into, progress) : null,
                        progress);
        printRestored(found, path, progress);
        if (damage.isEmpty()) {
            print("Start a server there: stave serve --data " + path);
        } else {
            warn("the backup holds damaged data: " + damage);
            print("The backup is damaged. Restore one that 'stave backup verify' reports as good, or run 'stave verify "
                    + path.resolve("store") + "' and follow its advice");
        }
    }

    private void salvage(
            Repository repository, String id, Backup found, String source, Path into, ProgressReporter progress)
            throws IOException {
        BackupGenerations all = new BackupGenerations(repository, repository.list());
        ReportPrinter printer = new ReportPrinter(terminal.out(), terminal.outStyle());
        RepairFindings findings = RepairedStore.salvage(into, all.store(id, found, source), all, progress, printer);
        exitCode = Math.max(exitCode, findings.exitCode());
    }

    private void printRestored(Backup found, Path path, ProgressReporter progress) {
        progress.close();
        print("Restored " + Units.bytes(found.bytes()) + " to " + Text.safe(path.toString()) + " from the backup of "
                + found.time() + ", up to version " + Units.count(found.version()));
    }
}
