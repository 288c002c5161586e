package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.segments.StoreLock;
import io.stave.server.cluster.machine.Directories;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Comparator;
import java.util.stream.Stream;

/**
 * Recovers what {@code stave repair} has dropped from a node's replicas. A replica is the result of its snapshot and
 * the log after it, so it is reset to the snapshot, as a crash might have done, and JRaft applies the log again.
 */
public final class RepairedStores {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Keeps the repaired data, in case the log turns out to be damaged too. */
    private static final String REPAIRED = "data.repaired";

    private RepairedStores() {}

    /**
     * Resets the repaired replicas of a node that is not running.
     *
     * @param root the node's cluster directory
     * @param shards the directories of its shard replicas
     * @return false if the node still lacks records, which only its peers have
     */
    public static boolean recover(Path root, Collection<Path> shards) throws IOException {
        Path log = RaftLogStore.directory(root);
        if (isRepaired(log)) {
            requireUnused(log);
            return false;
        }
        boolean complete = recover(root);
        for (Path shard : shards) {
            complete &= recover(shard);
        }
        return complete;
    }

    private static boolean recover(Path replica) throws IOException {
        Path data = ReplicaStateMachine.data(replica);
        if (!isRepaired(data)) {
            return true;
        }
        requireUnused(data);
        Path next = replica.resolve(ReplicaStateMachine.NEXT);
        Directories.delete(next);
        try {
            // This verifies the snapshot, which shares its older files with the data, and so perhaps the damage.
            var unused = Stave.restore(lastSnapshot(replica).resolve(ReplicaStateMachine.CHECKPOINT), next);
        } catch (StaveException | IOException e) {
            Directories.delete(next);
            LOG.log(Level.WARNING, data + " has been repaired, and cannot be rebuilt from its snapshot: " + e);
            return false;
        }
        Path repaired = replica.resolve(REPAIRED);
        Directories.delete(repaired);
        ReplicaFiles.forgetCleanup(replica);
        DurableFiles.rename(data, repaired);
        DurableFiles.rename(next, data);
        LOG.log(
                Level.WARNING,
                data + " has been repaired, so it is being rebuilt from its snapshot and the log. Delete " + repaired
                        + " once the node is ready");
        return true;
    }

    private static boolean isRepaired(Path store) {
        return Files.exists(store.resolve(StoreFiles.QUARANTINE));
    }

    /** Throws if another server is running in the same directory. */
    private static void requireUnused(Path store) throws IOException {
        try (StoreDirectory directory = RealDirectory.open(store)) {
            StoreLock.acquire(directory).close();
        }
    }

    private static Path lastSnapshot(Path replica) throws IOException {
        String prefix = Snapshot.JRAFT_SNAPSHOT_PREFIX;
        Path snapshots = Path.of(RaftNodeOptions.snapshots(replica));
        try (Stream<Path> found = Files.list(snapshots)) {
            return found.map(snapshot -> snapshot.getFileName().toString())
                    .filter(name -> name.matches(prefix + "\\d+"))
                    .max(Comparator.comparingLong(name -> Long.parseLong(name.substring(prefix.length()))))
                    .map(snapshots::resolve)
                    .orElseThrow(() -> new IOException(snapshots + " is empty"));
        }
    }
}
