package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.server.backup.Backup;
import io.stave.server.backup.BackupCreator;
import io.stave.server.backup.BackupException;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.backup.BackupVerifier;
import io.stave.server.backup.Checkpoint;
import io.stave.server.backup.Repository;
import io.stave.server.backup.Retention;
import io.stave.server.lifecycle.CheckpointSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave backup}: creates, lists, verifies, restores and deletes server backups. */
@Command(
        name = "backup",
        header = "Create and restore backups of a server.",
        description = {
            "",
            "TARGET is a directory, or s3://BUCKET/PREFIX for S3. Credentials come from AWS_ACCESS_KEY_ID and"
                    + " AWS_SECRET_ACCESS_KEY, or from ~/.aws/credentials. Append ?endpoint=URL for an S3-compatible server such as MinIO, Ceph or R2.",
            "",
            "Each backup is a full backup, but only new files take up space. 'stave serve --backup TARGET' creates one every hour.",
            ""
        },
        subcommands = {
            BackupCommand.Create.class,
            BackupCommand.ListAll.class,
            BackupCommand.Verify.class,
            BackupCommand.Restore.class,
            BackupCommand.Delete.class
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = {
            "",
            "Examples:",
            "  stave backup create /mnt/backup",
            "  stave backup list s3://backups/stave",
            "  stave backup list 's3://backups/stave?endpoint=http://minio:9000'",
            "  stave backup restore s3://backups/stave --data restored"
        })
public final class BackupCommand {

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    /** The base class of the subcommands, which all operate on a target. */
    abstract static class TargetCommand implements Callable<Integer> {

        final Terminal terminal;

        @Parameters(index = "0", paramLabel = "TARGET", description = "A directory, or s3://BUCKET/PREFIX.")
        private String target = "";

        @Option(
                names = {"-h", "--help"},
                usageHelp = true,
                description = "Show this help.")
        @SuppressWarnings("UnusedVariable") // declares the option to picocli
        private boolean help;

        TargetCommand(Terminal terminal) {
            this.terminal = terminal;
        }

        abstract void run(Repository repository, ProgressReporter progress) throws IOException;

        boolean creates() {
            return false;
        }

        /** Validates the target before it is opened. */
        void check(String address) throws IOException {}

        @Override
        public final Integer call() throws IOException {
            check(OptionValues.target("TARGET", target));
            try (ProgressReporter progress = new ProgressReporter(terminal);
                    Repository repository = Repository.open(OptionValues.target("TARGET", target), creates())) {
                run(repository, progress);
                return ExitCode.OK;
            } catch (BackupException e) {
                int code = e.reason() == Reason.DAMAGED ? ExitCode.CORRUPTION : ExitCode.FAILED;
                throw new CommandException(code, String.valueOf(e.getMessage()));
            }
        }

        final void print(String line) {
            terminal.out().println(line);
        }
    }

    /** {@code stave backup create}. */
    @Command(
            name = "create",
            header = "Create a backup of a running server.",
            description = {
                "",
                "The backup contains every write acknowledged so far. Only files that TARGET lacks are uploaded. In a sharded cluster each node uploads its own shards and needs access to TARGET.",
                ""
            })
    public static final class Create extends TargetCommand {

        @Option(
                names = "--data",
                paramLabel = "DIR",
                defaultValue = "${env:STAVE_DATA:-stave-data}",
                description = "The server's directory. Default: $$STAVE_DATA, or else stave-data.")
        private Path data = Path.of("stave-data");

        @Option(
                names = "--keep",
                paramLabel = "TIME",
                description = "Retention period, such as 12h or 30d. Default: keep until deleted.")
        private @Nullable String keep;

        public Create(Terminal terminal) {
            super(terminal);
        }

        @Override
        boolean creates() {
            return true;
        }

        @Override
        void check(String target) throws IOException {
            DataDirectory.checkBackups(data, target)
                    .ifPresent(warning -> terminal.err().println("stave: " + warning));
        }

        @Override
        void run(Repository repository, ProgressReporter progress) {
            Duration kept = keep == null ? Duration.ZERO : OptionValues.time("--keep", keep);
            boolean isSpread = CheckpointSocket.isSharded(data);
            progress.begin("making a backup in " + repository);
            BackupCreator.Result result = repository.makeRoomFor(
                    () -> isSpread
                            ? CheckpointSocket.createBackup(data, repository, kept, progress::at)
                            : BackupCreator.run(repository, new RunningServer(), kept, progress::at),
                    e -> terminal.err().println("stave: old backups were not deleted: " + e.getMessage()));
            progress.close();
            print("Created backup " + result.id() + ": "
                    + Units.bytes(result.backup().bytes()) + " up to version "
                    + Units.count(result.backup().version()) + ", " + Units.bytes(result.bytes()) + " copied");
            Retention.notice(repository, result)
                    .ifPresent(notice -> terminal.err().println("stave: " + notice));
        }

        private final class RunningServer implements Checkpoint.Source {
            @Override
            public Checkpoint take() {
                return CheckpointSocket.call(data);
            }

            @Override
            public void recheck(String file) {
                terminal.err()
                        .println(
                                "stave: " + file + " is damaged on the server's disk; run 'stave verify' on its store");
                CheckpointSocket.recheck(data, file);
            }
        }
    }

    /** {@code stave backup list}. */
    @Command(name = "list", header = "List the backups: name, time, size and version.")
    public static final class ListAll extends TargetCommand {

        public ListAll(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, ProgressReporter progress) {
            List<String> ids = repository.list();
            Map<String, String[]> rows = new ConcurrentSkipListMap<>();
            AtomicBoolean repaired = new AtomicBoolean();
            Set<String> damaged = repository.readEach(ids, (id, backup) -> {
                rows.put(id, row(id, backup));
                if (backup.followsLossyRepair()) {
                    repaired.set(true);
                }
            });
            if (repaired.get()) {
                Retention.keptBeforeRepairs(repository).stream()
                        .map(rows::get)
                        .filter(Objects::nonNull)
                        .forEach(row -> row[row.length - 1] = "until deleted: precedes a lossy repair");
            }
            damaged.forEach(id -> rows.put(id, new String[] {id, "damaged", "", "", "", ""}));
            TextTable table = new TextTable("BACKUP", "TIME", ">SIZE", ">VERSION", "OF", "KEPT");
            rows.values().forEach(table::row);
            if (!table.isEmpty()) {
                table.lines(terminal.outStyle()).forEach(this::print);
            }
        }

        private static String[] row(String id, Backup backup) {
            return new String[] {
                id,
                backup.time().toString().replaceFirst("\\..*", "Z"),
                Units.bytes(backup.bytes()),
                Units.count(backup.version()),
                backup.shards().isEmpty()
                        ? backup.node()
                        : Units.counted(backup.shards().size(), "shard"),
                kept(backup.keep())
            };
        }

        /** Formats the retention period in the largest unit that represents it exactly. */
        static String kept(Duration keep) {
            long seconds = keep.toSeconds();
            if (keep.isZero()) {
                return "until deleted";
            }
            if (seconds % 3600 == 0) {
                return seconds % 86_400 == 0 && seconds > 86_400 ? seconds / 86_400 + " days" : seconds / 3600 + " h";
            }
            return seconds % 60 == 0 ? seconds / 60 + " min" : seconds + " s";
        }
    }

    /** {@code stave backup verify}. */
    @Command(
            name = "verify",
            header = "Read backups from the target and check every checksum.",
            description = {"", "Exits with 3 and lists the damaged backups, if there are any.", ""})
    public static final class Verify extends TargetCommand {

        @Parameters(index = "1..*", paramLabel = "BACKUP", description = "Backup names or name prefixes. Default: all.")
        private List<String> backups = new ArrayList<>();

        public Verify(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, ProgressReporter progress) {
            List<String> ids = backups.isEmpty()
                    ? repository.list()
                    : backups.stream().map(repository::find).toList();
            progress.begin("verifying " + Units.counted(ids.size(), "backup") + " in " + repository);
            Map<String, String> damages = BackupVerifier.run(repository, ids, progress::at);
            progress.close();
            for (String id : ids) {
                print(id + "  " + damages.getOrDefault(id, "good"));
            }
            if (!damages.isEmpty()) {
                throw new BackupException(
                        Reason.DAMAGED, Units.counted(damages.size(), "backup") + " cannot be restored intact");
            }
        }
    }

    /** {@code stave backup restore}. */
    @Command(
            name = "restore",
            header = "Restore a backup into the directory of a new server.",
            description = {
                "",
                "Then run 'stave serve --data DIR', or 'stave cluster create' to start a cluster from it. An interrupted restore resumes when it is run again.",
                ""
            })
    public static final class Restore extends TargetCommand {

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "BACKUP",
                description = "Backup name or name prefix. Default: the newest.")
        private @Nullable String backup;

        @Option(
                names = "--data",
                paramLabel = "DIR",
                defaultValue = "${env:STAVE_DATA:-stave-data}",
                description = "Directory for the new server. Default: $$STAVE_DATA, or else stave-data.")
        private Path data = Path.of("stave-data");

        public Restore(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, ProgressReporter progress) throws IOException {
            String id = repository.find(backup);
            Backup found = repository.read(id);
            progress.begin("restoring " + id);
            String damage = BackupRestorer.run(repository, found, data, progress::at);
            progress.close();
            print("Restored " + Units.bytes(found.bytes()) + " to " + data + " from the backup of " + found.time()
                    + ", up to version " + Units.count(found.version()));
            if (damage.isEmpty()) {
                print("Start a server there: stave serve --data " + data);
            } else {
                terminal.err().println("stave: the backup holds damaged data: " + damage);
                print(
                        "The backup is damaged. Restore one that 'stave backup verify' reports as good, or run 'stave verify "
                                + data.resolve("store") + "' and follow its advice");
            }
        }
    }

    /** {@code stave backup delete}. */
    @Command(
            name = "delete",
            header = "Delete backups.",
            description = {"", "Files that no other backup needs are freed a day later.", ""})
    public static final class Delete extends TargetCommand {

        @Parameters(
                index = "1..*",
                arity = "1..*",
                paramLabel = "BACKUP",
                description = "Backup names or name prefixes.")
        private List<String> backups = new ArrayList<>();

        public Delete(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, ProgressReporter progress) {
            for (String id : backups.stream().map(repository::find).toList()) {
                repository.delete(id);
                print("deleted " + id);
            }
            repository.collectGarbage();
        }
    }
}
