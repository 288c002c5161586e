package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.Table;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import io.stave.server.backup.Backup;
import io.stave.server.backup.BackupException;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Repository;
import io.stave.server.backup.Restoration;
import io.stave.server.backup.Upload;
import io.stave.server.backup.Verification;
import io.stave.server.run.CheckpointSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave backup}: makes, lists, verifies, restores and deletes backups of a server. */
@Command(
        name = "backup",
        header = "Make and restore backups of a server.",
        description = {
            "",
            "TARGET is a directory, or s3://BUCKET/PREFIX for S3. Credentials come from AWS_ACCESS_KEY_ID and"
                    + " AWS_SECRET_ACCESS_KEY, or from ~/.aws/credentials. Behind it, ?endpoint=URL names another server"
                    + " that speaks the protocol of S3, such as MinIO, Ceph or R2.",
            "",
            "Each backup is complete, and takes only the space of what is new. 'stave serve --backup TARGET' makes one"
                    + " each hour.",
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
    private boolean help;

    /** What all of them have. */
    abstract static class OnTarget implements Callable<Integer> {

        final Terminal terminal;

        @Parameters(index = "0", paramLabel = "TARGET", description = "A directory, or s3://BUCKET/PREFIX.")
        private String target = "";

        @Option(
                names = {"-h", "--help"},
                usageHelp = true,
                description = "Show this help.")
        private boolean help;

        OnTarget(Terminal terminal) {
            this.terminal = terminal;
        }

        abstract void run(Repository repository, Progress progress) throws IOException;

        boolean creates() {
            return false;
        }

        /** Refuses a target before anything is done there. */
        void check(String address) throws IOException {}

        @Override
        public final Integer call() throws IOException {
            check(Typed.target("TARGET", target));
            try (Progress progress = new Progress(terminal);
                    Repository repository = Repository.open(Typed.target("TARGET", target), creates())) {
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
            header = "Make a backup of a running server.",
            description = {
                "",
                "It has all that was acknowledged before. Only what TARGET lacks is stored there. In a cluster with several"
                        + " shards, each node stores its part itself, and has to reach TARGET.",
                ""
            })
    public static final class Create extends OnTarget {

        @Option(
                names = "--data",
                paramLabel = "DIR",
                defaultValue = "${env:STAVE_DATA:-stave-data}",
                description = "The server's directory. Default: $$STAVE_DATA, or else stave-data.")
        private Path data = Path.of("stave-data");

        @Option(
                names = "--keep",
                paramLabel = "TIME",
                description = "Delete the backup after so long, as 12h or 30d. Default: it stays.")
        private @Nullable String keep;

        /** Writes to a terminal. */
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
        void run(Repository repository, Progress progress) {
            Duration kept = keep == null ? Duration.ZERO : Typed.time("--keep", keep);
            boolean isSpread = CheckpointSocket.isSpread(data);
            progress.begin("making a backup in " + repository);
            Upload.Result result = repository.makeRoomFor(
                    () -> isSpread
                            ? CheckpointSocket.back(data, repository, kept, progress::at)
                            : Upload.run(repository, () -> CheckpointSocket.ask(data), kept, progress::at),
                    e -> terminal.err().println("stave: old backups were not deleted: " + e.getMessage()));
            progress.close();
            print(result.id() + " holds " + Units.bytes(result.backup().bytes()) + " up to version "
                    + Units.count(result.backup().version()) + "; " + Units.bytes(result.bytes()) + " were new");
        }
    }

    /** {@code stave backup list}. */
    @Command(name = "list", header = "List the backups: name, time, size and version.")
    public static final class ListAll extends OnTarget {

        /** Writes to a terminal. */
        public ListAll(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, Progress progress) {
            List<String> ids = repository.list();
            Map<String, String[]> rows = new ConcurrentSkipListMap<>();
            repository
                    .readEach(ids, (id, backup) -> rows.put(id, row(id, backup)))
                    .forEach(id -> rows.put(id, new String[] {id, "damaged", "", "", "", ""}));
            Table table = new Table("BACKUP", "TIME", ">SIZE", ">VERSION", "OF", "KEPT");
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

        /** In the largest unit that says it exactly. */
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
            description = {"", "Exits with 3 and names the backups that are damaged, if there are any.", ""})
    public static final class Verify extends OnTarget {

        @Parameters(
                index = "1..*",
                paramLabel = "BACKUP",
                description = "The backups, or how their names begin. Default: all.")
        private List<String> backups = new ArrayList<>();

        /** Writes to a terminal. */
        public Verify(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, Progress progress) {
            List<String> ids = backups.isEmpty()
                    ? repository.list()
                    : backups.stream().map(repository::find).toList();
            progress.begin("verifying " + Units.counted(ids.size(), "backup") + " in " + repository);
            Map<String, String> damages = Verification.run(repository, ids, progress::at);
            progress.close();
            for (String id : ids) {
                print(id + "  " + damages.getOrDefault(id, "good"));
            }
            if (!damages.isEmpty()) {
                throw new BackupException(
                        Reason.DAMAGED, Units.counted(damages.size(), "backup") + " cannot be restored");
            }
        }
    }

    /** {@code stave backup restore}. */
    @Command(
            name = "restore",
            header = "Restore a backup into the directory of a new server.",
            description = {
                "",
                "Then 'stave serve' starts there with its data, or 'stave cluster create' founds a cluster with it. A"
                        + " restore that was ended early goes on when it is called again.",
                ""
            })
    public static final class Restore extends OnTarget {

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "BACKUP",
                description = "The backup, or how its name begins. Default: the newest.")
        private @Nullable String backup;

        @Option(
                names = "--data",
                paramLabel = "DIR",
                defaultValue = "${env:STAVE_DATA:-stave-data}",
                description = "Directory for the new server. Default: $$STAVE_DATA, or else stave-data.")
        private Path data = Path.of("stave-data");

        /** Writes to a terminal. */
        public Restore(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, Progress progress) throws IOException {
            String id = repository.find(backup);
            Backup found = repository.read(id);
            progress.begin("restoring " + id);
            Restoration.run(repository, found, data, progress::at);
            progress.close();
            print(data + " has " + Units.bytes(found.bytes()) + " of " + found.time() + ", up to version "
                    + Units.count(found.version()));
            print("Start a server there: stave serve --data " + data);
        }
    }

    /** {@code stave backup delete}. */
    @Command(
            name = "delete",
            header = "Delete backups.",
            description = {"", "The space of what no other backup needs is free a day later.", ""})
    public static final class Delete extends OnTarget {

        @Parameters(
                index = "1..*",
                arity = "1..*",
                paramLabel = "BACKUP",
                description = "The backups, or how their names begin.")
        private List<String> backups = new ArrayList<>();

        /** Writes to a terminal. */
        public Delete(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Repository repository, Progress progress) {
            for (String id : backups.stream().map(repository::find).toList()) {
                repository.delete(id);
                print("deleted " + id);
            }
            repository.sweep();
        }
    }
}
