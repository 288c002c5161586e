package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Makes a backup of a cluster whose data is spread over its nodes. Each node {@linkplain #store stores} some shards,
 * and a list of their files, so that these stay. When all have, one node {@linkplain #complete makes} one backup of the
 * lists.
 */
public final class ShardUpload {

    /**
     * What a node has stored.
     *
     * @param list the name of its list
     * @param files how many files the target had not got
     * @param bytes what they have together
     */
    public record Stored(String list, int files, long bytes) {}

    private final Transfer transfer;

    private ShardUpload(Transfer transfer) {
        this.transfer = transfer;
    }

    /**
     * Stores some shards.
     *
     * @param server which cluster they are of
     * @param node who has them
     * @param shards each with a store that nobody writes
     */
    public static ShardUpload store(
            Repository repository, String server, String node, Map<StoredShard, Path> shards, Progress progress)
            throws IOException {
        Map<StoredFile, Path> files = new HashMap<>();
        for (Map.Entry<StoredShard, Path> shard : shards.entrySet()) {
            files.putAll(Upload.list(shard.getKey().directory(), shard.getValue()));
        }
        Transfer transfer = new Transfer(repository);
        Backup backup = new Backup(
                Instant.now(),
                server,
                node,
                Upload.release(),
                0,
                Duration.ZERO,
                List.of(),
                List.copyOf(shards.keySet()));
        transfer.store(backup, files, progress);
        transfer.announce();
        return new ShardUpload(transfer);
    }

    /** {@return what was stored, for the node that makes the backup} */
    public Stored stored() {
        return new Stored(transfer.run(), transfer.count(), transfer.bytes());
    }

    /** Keeps the files from being deleted while other nodes are not done. To be called at least each hour. */
    public void keep() {
        transfer.stayFresh();
    }

    /** Deletes the list, when there is a backup or is to be none. */
    public void end() {
        transfer.withdraw();
    }

    /**
     * Makes a backup of what all nodes have stored.
     *
     * @param time all that was acknowledged before is in it
     * @param node who makes it
     * @param data the directory of the server, for the tokens
     * @param keep how long it is kept; zero until somebody deletes it
     * @throws BackupException if something is not there; then there is no backup
     */
    public static Upload.Result complete(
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
        Transfer transfer = new Transfer(repository);
        transfer.store(
                new Backup(time, server, node, Upload.release(), version, keep, List.of(), List.copyOf(shards)),
                Upload.tokens(data),
                (done, total) -> {});
        transfer.add(files);
        Upload.Result result = transfer.complete();
        if (result == null) {
            throw new BackupException(Reason.ABSENT, "files that were just stored in " + repository + " are gone");
        }
        return new Upload.Result(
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
        return "what another node has stored is not in " + repository
                + ": all nodes of a cluster with several shards need the same directory, or S3";
    }
}
