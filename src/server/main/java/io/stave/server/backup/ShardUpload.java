package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupTransfer;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoredFile;
import io.stave.backup.repository.StoredShard;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * Backs up a sharded cluster. Each node {@linkplain #store uploads} some shards, with a provisional manifest that
 * protects their files from garbage collection. When all are done, one node {@linkplain #complete combines} the
 * manifests into a backup.
 */
public final class ShardUpload {

    /**
     * The result of one node's upload.
     *
     * @param list the name of its provisional manifest
     * @param files the number of new files
     * @param bytes their total size
     */
    public record Stored(String list, int files, long bytes) {}

    private final BackupTransfer transfer;

    private ShardUpload(BackupTransfer transfer) {
        this.transfer = transfer;
    }

    /**
     * Uploads shards.
     *
     * @param server the cluster id
     * @param node the uploading node
     * @param shards each shard with the directory of a store that is not being written
     * @param recheck receives the shard and name of each damaged file, as for {@link Checkpoint.Source#recheck}
     */
    public static ShardUpload store(
            Repository repository,
            String server,
            String node,
            Map<StoredShard, Path> shards,
            BiConsumer<StoredShard, String> recheck,
            ProgressCallback progress)
            throws IOException {
        CheckpointFiles files = new CheckpointFiles();
        for (Map.Entry<StoredShard, Path> shard : shards.entrySet()) {
            files = files.addStore(shard.getKey().directory(), shard.getValue());
        }
        BackupTransfer transfer = new BackupTransfer(repository);
        Backup backup = new Backup(Instant.now(), server, node, Backup.runningRelease(), 0, Duration.ZERO, List.of())
                .withShards(List.copyOf(shards.keySet()));
        BackupTransfer.Damage damage = transfer.store(backup, files, progress);
        for (StoredShard shard : shards.keySet()) {
            damage.paths().stream()
                    .filter(path -> path.startsWith(shard.directory()))
                    .forEach(path -> recheck.accept(
                            shard, path.substring(shard.directory().length())));
        }
        if (!damage.problem().isEmpty()) {
            // For this reason the coordinator retries, with another replica if there is one.
            throw new BackupException(Reason.NO_CHECKPOINT, damage.refusal("server"));
        }
        transfer.announce();
        return new ShardUpload(transfer);
    }

    /** {@return the result to send to the coordinating node} */
    public Stored stored() {
        return new Stored(transfer.run(), transfer.count(), transfer.bytes());
    }

    /** Keeps the files pinned while other nodes are still uploading. Call at least once per hour. */
    public void keep() {
        transfer.refreshPins();
    }

    /** Deletes the provisional manifest, once the backup is complete or abandoned. */
    public void end() {
        transfer.withdraw();
    }

    /**
     * Commits a backup from the uploads of all nodes.
     *
     * @param time the backup contains every write acknowledged before this time
     * @param node the coordinating node
     * @param data the server's directory, which holds the tokens
     * @param keep the retention period; zero to keep it until deleted
     * @throws BackupException if a file is missing, in which case no backup is created
     */
    public static NewBackup complete(
            Repository repository,
            Instant time,
            String server,
            String node,
            Path data,
            Duration keep,
            Collection<Stored> all)
            throws IOException {
        List<StoredFile> files = new ArrayList<>();
        List<StoredShard> shards = new ArrayList<>();
        for (Stored one : all) {
            Backup list = announced(repository, one);
            files.addAll(list.files());
            shards.addAll(list.shards());
        }
        shards.sort(Comparator.comparingInt(StoredShard::from));
        long version = shards.stream().mapToLong(StoredShard::version).max().orElse(0);
        BackupTransfer transfer = new BackupTransfer(repository);
        Backup backup = new Backup(time, server, node, Backup.runningRelease(), version, keep, List.of())
                .withShards(List.copyOf(shards));
        transfer.store(
                ServerLineage.of(backup, repository, data), new CheckpointFiles().addTokens(data), (done, total) -> {});
        transfer.add(files);
        NewBackup result = transfer.complete();
        if (result == null) {
            throw new BackupException(Reason.ABSENT, "files that were just stored in " + repository + " are gone");
        }
        return new NewBackup(
                result.id(),
                result.backup(),
                result.files() + all.stream().mapToInt(Stored::files).sum(),
                result.bytes() + all.stream().mapToLong(Stored::bytes).sum());
    }

    private static Backup announced(Repository repository, Stored one) {
        try {
            return repository.announced(one.list());
        } catch (BackupException e) {
            throw e.reason() == Reason.ABSENT ? new BackupException(Reason.ABSENT, elsewhere(repository), e) : e;
        }
    }

    private static String elsewhere(Repository repository) {
        return "the files that another node uploaded are not in " + repository
                + ": all nodes of a cluster with several shards need the same directory, or S3";
    }
}
