package io.stave.cli.backup;

import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.Retention;
import io.stave.backup.repository.StoreBackup;
import io.stave.cli.common.BackupTargets;
import io.stave.cli.common.Durations;
import io.stave.cli.common.ServerSupport;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stave backup create}. */
@Command(
        name = "create",
        header = "Create a backup of a store, or of a running server.",
        description = {
            "",
            "The backup contains every durable write acknowledged so far. A store may be closed, or open in another"
                    + " process. Only files that TARGET lacks are copied, and their records are verified. In a sharded"
                    + " cluster each node uploads its own shards and needs access to TARGET.",
            ""
        })
public final class BackupCreateCommand extends TargetCommand {

    @Option(
            names = "--store",
            paramLabel = "DIR",
            description = "The directory of an application's store. It is only read.")
    private @Nullable Path store;

    @Option(
            names = "--data",
            paramLabel = "DIR",
            description = "The server's directory. Default without --store: $$STAVE_DATA, or else stave-data.")
    private @Nullable Path data;

    @Option(
            names = "--keep",
            paramLabel = "TIME",
            description = "Retention period, such as 12h or 30d. Default: keep until deleted.")
    private @Nullable String keep;

    public BackupCreateCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    int run(ProgressReporter progress) throws IOException {
        checkNotBoth(store, data);
        NewBackup created = store == null ? ofServer(keep(), progress) : ofStore(store, keep(), progress);
        progress.close();
        print("Created backup " + created.id() + ": "
                + Units.bytes(created.backup().bytes()) + " up to version "
                + Units.count(created.backup().version()) + ", " + Units.bytes(created.bytes()) + " copied");
        return ExitCode.OK;
    }

    private Duration keep() {
        try {
            return keep == null ? Duration.ZERO : Durations.parse(keep);
        } catch (IllegalArgumentException e) {
            throw usage("--keep: " + e.getMessage());
        }
    }

    private NewBackup ofStore(Path path, Duration kept, ProgressReporter progress) throws IOException {
        if (!Files.isDirectory(path)) {
            throw usage(path + (Files.exists(path) ? " is not a directory" : " does not exist"));
        } else if (!StorePaths.isStore(path)) {
            throw usage(StorePaths.notAStore(path));
        }
        Path directory = BackupTargets.directory("TARGET", target);
        try (StoreDirectory files = ReadOnlyDirectory.open(path)) {
            if (directory != null) {
                StoreBackup.checkSeparate(path, directory);
            }
            RunningStore source = RunningStore.of(files);
            try (Repository repository = open(true)) {
                progress.begin("making a backup in " + repository);
                boolean first = repository.list().isEmpty();
                NewBackup created = StoreBackup.create(repository, source, kept, progress::at, this::warn);
                // Only once, since a scheduler may mail every warning.
                if (first && directory != null && isSameFileSystem(path, directory)) {
                    progress.close();
                    warn("the backups are on the store's file system, so one failed or full disk affects both");
                }
                return created;
            }
        } catch (IllegalArgumentException e) {
            throw usage(e.getMessage());
        }
    }

    private static boolean isSameFileSystem(Path one, Path other) {
        try {
            return Files.getFileStore(one).equals(Files.getFileStore(other));
        } catch (IOException e) {
            return false; // some containers do not list their mounts
        }
    }

    private NewBackup ofServer(Duration kept, ProgressReporter progress) throws IOException {
        ServerSupport server = ServerSupport.require("name a store with --store=DIR; a backup of a server");
        Path directory = data == null ? defaultData() : data;
        if (BackupTargets.directory("TARGET", target) != null) {
            server.checkTarget(directory, target, terminal);
        }
        try (Repository repository = open(true)) {
            progress.begin("making a backup in " + repository);
            NewBackup created = repository.makeRoomFor(
                    () -> server.create(repository, directory, kept, progress, terminal),
                    e -> warn("old backups were not deleted: " + e.getMessage()));
            progress.close();
            Retention.notice(repository, created).ifPresent(this::warn);
            return created;
        }
    }
}
