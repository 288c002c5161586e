package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupTransfer;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Creates a backup: takes a checkpoint, uploads the files that the target lacks, and then writes the manifest.
 *
 * <p>Another caller may take a checkpoint in the meantime, which replaces the directory. The backup then restarts and
 * reuses what it has already uploaded. It also restarts after it has reported a damaged file to the store, which may be
 * able to do without that file.
 */
public final class BackupCreator {

    private static final int ATTEMPTS = 10;

    private BackupCreator() {}

    /**
     * Creates a backup.
     *
     * @param keep the retention period; zero to keep it until deleted
     * @throws BackupException on failure; no backup is created, and the next one resumes the upload
     */
    public static NewBackup run(
            Repository repository, Checkpoint.Source source, Duration keep, ProgressCallback progress) {
        BackupTransfer transfer = new BackupTransfer(repository);
        Set<String> reported = new HashSet<>();
        for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
            Instant time = Instant.now();
            Checkpoint checkpoint = source.take();
            Backup backup = new Backup(
                    time,
                    checkpoint.server(),
                    checkpoint.node(),
                    Backup.runningRelease(),
                    checkpoint.version(),
                    keep,
                    List.of());
            try {
                CheckpointFiles files = list(checkpoint);
                BackupTransfer.Damage damage =
                        transfer.store(ServerLineage.of(backup, repository, checkpoint.data()), files, progress);
                if (!files.files().equals(list(checkpoint).files())) {
                    continue;
                }
                List<String> news = damage.paths().stream()
                        .filter(path -> !reported.contains(path))
                        .toList();
                news.forEach(path -> source.recheck(path.substring(Backup.STORE.length())));
                reported.addAll(news);
                if (!damage.problem().isEmpty() && (news.isEmpty() || attempt == ATTEMPTS)) {
                    throw damaged(damage, checkpoint);
                }
                NewBackup result = damage.problem().isEmpty() ? transfer.complete() : null;
                if (result != null) {
                    return result;
                }
            } catch (NoSuchFileException e) {
                // A newer checkpoint has replaced this one.
            } catch (IOException e) {
                throw new BackupException(
                        Reason.NO_CHECKPOINT, "cannot read the checkpoint of the server: " + e.getMessage(), e);
            }
        }
        throw new BackupException(
                Reason.NO_CHECKPOINT,
                "the checkpoint of the server was replaced " + ATTEMPTS
                        + " times during the upload: take checkpoints less often");
    }

    private static BackupException damaged(BackupTransfer.Damage damage, Checkpoint checkpoint) {
        return new BackupException(
                Reason.DAMAGED,
                damage.refusal("server") + ". If the store is intact, only its checkpoint is damaged: rename "
                        + checkpoint.directory());
    }

    private static CheckpointFiles list(Checkpoint checkpoint) throws IOException {
        return new CheckpointFiles()
                .addStore(Backup.STORE, checkpoint.directory())
                .addTokens(checkpoint.data());
    }
}
