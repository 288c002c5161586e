package io.stave.server.commands;

import io.stave.backup.repository.Backup;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.Repository;
import io.stave.cli.common.ServerSupport;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.server.backup.BackupCreator;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.backup.Checkpoint;
import io.stave.server.backup.Repositories;
import io.stave.server.lifecycle.CheckpointSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The server's part of {@code stave backup}. */
public final class ServerBackupSupport implements ServerSupport {

    @Override
    public Repository openRemote(String address, boolean create) {
        return Repositories.open(address, create);
    }

    @Override
    public void checkTarget(Path data, String target, Terminal terminal) throws IOException {
        DataDirectory.checkBackups(data, target)
                .ifPresent(warning -> terminal.err().println("stave: " + warning));
    }

    @Override
    public NewBackup create(
            Repository repository, Path data, Duration keep, ProgressReporter progress, Terminal terminal) {
        return CheckpointSocket.isSharded(data)
                ? CheckpointSocket.createBackup(data, repository, keep, progress::at)
                : BackupCreator.run(repository, new RunningServer(data, terminal), keep, progress::at);
    }

    private record RunningServer(Path data, Terminal terminal) implements Checkpoint.Source {
        @Override
        public Checkpoint take() {
            return CheckpointSocket.call(data);
        }

        @Override
        public void recheck(String file) {
            terminal.err()
                    .println("stave: " + file + " is damaged on the server's disk; run 'stave verify' on its store");
            CheckpointSocket.recheck(data, file);
        }
    }

    @Override
    public String restore(
            Repository repository, Backup backup, Path data, @Nullable Salvage salvage, ProgressReporter progress)
            throws IOException {
        return BackupRestorer.run(repository, backup, data, salvage == null ? null : salvage::into, progress::at);
    }
}
