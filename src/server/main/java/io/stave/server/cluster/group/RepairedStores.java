package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.segments.StoreFiles;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.ShardDirectories;
import io.stave.server.replica.ReplicaState;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collection;
import java.util.Map;

/**
 * Recovers what {@code stave repair} has dropped from a node's replicas. A replica is the result of its snapshot and
 * the log after it, so it is reset to the snapshot, as a crash might have done, and JRaft applies the log again.
 */
public final class RepairedStores {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Keeps the repaired data, in case the log turns out to be damaged too. */
    private static final String REPAIRED = "data.repaired";

    private static final String REPAIRED_LOG = "log.repaired";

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
            var unused = Stave.restore(ReplicaSnapshots.last(replica).resolve(ReplicaStateMachine.CHECKPOINT), next);
        } catch (StaveException | IOException e) {
            Directories.delete(next);
            LOG.log(
                    Level.WARNING,
                    data + " has been repaired, and its snapshot cannot supply the dropped records: " + e);
            return false;
        }
        Path repaired = replica.resolve(REPAIRED);
        Directories.delete(repaired);
        ReplicaFiles.forgetCleanup(replica);
        DurableFiles.rename(data, repaired);
        DurableFiles.rename(next, data);
        LOG.log(
                Level.WARNING,
                data + " has been repaired, so it is reset to its last snapshot, and the log is applied again. Delete "
                        + repaired + " once the node is ready");
        return true;
    }

    /**
     * Lets a node without peers run on what is left. JRaft cannot use a log with a gap, so if the log was repaired,
     * each replica starts a new one after its data. A crash repeats this.
     */
    @SuppressWarnings("try") // the log store only has to be closed
    public static void acceptLoss(Path root, PeerId self, ShardDirectories shards) throws IOException {
        LOG.log(Level.WARNING, "this node has no peers, so it continues without the records that a repair has dropped");
        Path log = RaftLogStore.directory(root);
        if (!isRepaired(log)) {
            return;
        }
        Path kept = root.resolve(REPAIRED_LOG);
        Directories.delete(kept);
        ReplicaFiles.link(log, kept);
        NodeContext node = NodeContext.of(root, Runnable::run, NodeHost.of(root), Map.of(), "");
        try (RaftLogStore unused = node.log()) {
            restartLog(GroupContext.of(GroupContext.HOME, root, self, node, () -> {}));
            for (Map.Entry<Integer, PeerId> shard : shards.find().entrySet()) {
                restartLog(
                        GroupContext.of(shard.getKey(), shards.of(shard.getKey()), shard.getValue(), node, () -> {}));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while replacing " + log);
        }
        DurableFiles.rename(log.resolve(StoreFiles.QUARANTINE), kept.resolve(StoreFiles.QUARANTINE));
        LOG.log(
                Level.WARNING,
                "the repaired Raft log was replaced with an empty one, and is kept in " + kept
                        + ". If the machine had lost power, the last writes before that may be missing");
    }

    private static void restartLog(GroupContext replica) throws IOException, InterruptedException {
        Path data = ReplicaStateMachine.data(replica.root());
        long applied;
        try (Stave store = openUnchanged(data)) {
            applied = ReplicaState.of(store).index();
        }
        if (applied == 0) {
            throw new ServiceException(
                    Reason.DAMAGED,
                    "the Raft log has been repaired, and " + data + " cannot replace it; restore a backup");
        }
        Directories.delete(Path.of(RaftNodeOptions.snapshots(replica.root())));
        RaftMember.bootstrap(replica, GroupMembers.alone(replica.self()), applied);
    }

    private static boolean isRepaired(Path store) {
        return Files.exists(store.resolve(StoreFiles.QUARANTINE));
    }

    /** Throws if another server is running in the same directory. */
    private static void requireUnused(Path store) {
        openUnchanged(store).close();
    }

    /** The wall clock may be ahead of the log's, and must not expire keys. */
    private static Stave openUnchanged(Path store) {
        return Stave.open(
                store, Options.defaults().mergePolicy(MergePolicy.manual()).clock(InstantSource.fixed(Instant.EPOCH)));
    }
}
