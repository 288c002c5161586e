package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.StateMachine;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.LeaderChangeContext;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import io.stave.StaveException;
import io.stave.engine.backup.Restore;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.machine.StallTimer;
import io.stave.server.replica.Replica;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The Raft state machine: applies log entries to a replica, and saves and installs its snapshots.
 *
 * <p>No method throws, because JRaft would then serve reads that wait for an entry from data that lacks it.
 */
public final class ReplicaStateMachine extends StateMachineAdapter {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The checkpoint's directory within a snapshot, next to JRaft's metadata file. */
    static final String CHECKPOINT = "data";

    /** Briefly holds the old data while a snapshot is installed. */
    private static final String OLD = "data.old";

    /** Keeps damaged data that was replaced without a healthy majority. */
    private static final String DAMAGED = "data.damaged";

    /** Holds the new data while a snapshot is installed. */
    static final String NEXT = "data.next";

    private final GroupContext context;
    private final Replica replica;
    private final Path root;
    private final ReplicaFiles files;
    private final LongSupplier lastIndex;
    private final StallTimer applying = new StallTimer();
    private volatile String failure = "";
    private volatile boolean started;
    private volatile boolean snapshotLacksDigests;

    /** The last entry included in the most recently loaded snapshot. */
    private volatile LogId loaded = new LogId();

    /**
     * Creates the state machine.
     *
     * @param lastIndex JRaft's applied index, which includes internal entries that this class never sees
     */
    ReplicaStateMachine(GroupContext context, Replica replica, LongSupplier lastIndex) {
        this.context = context;
        this.replica = replica;
        this.root = context.root();
        this.files = new ReplicaFiles(root, replica);
        this.lastIndex = lastIndex;
    }

    /** How long the current apply has been waiting for the store, in milliseconds; 0 if idle. */
    long applyingMillis() {
        return applying.millis();
    }

    /** Called once JRaft has loaded its local snapshot. Any later one comes from a peer. */
    void started() {
        started = true;
    }

    /** Whether the last snapshot has unverified files, whose transfer cannot be resumed, and none was tried since. */
    boolean snapshotLacksDigests() {
        return snapshotLacksDigests;
    }

    LogId loaded() {
        return loaded;
    }

    ReplicaFiles files() {
        return files;
    }

    /** Why this replica has failed; empty if it has not. */
    String failure() {
        return failure;
    }

    public static Path data(Path root) {
        return root.resolve("data");
    }

    @Override
    public void onApply(Iterator entries) {
        List<Runnable> completions = new ArrayList<>();
        int uncommitted = 0;
        Slots slots = replica.slots();
        applying.begin();
        try {
            while (entries.hasNext()) {
                long index = entries.getIndex();
                // After a restart, JRaft replays everything since the last snapshot.
                if (index > replica.applied()) {
                    uncommitted++;
                    Attempt<Outcome> result = replica.apply(index, entries.getData());
                    context.clock().applied(replica.reached());
                    if (entries.done() instanceof Proposal proposal) {
                        completions.add(() -> proposal.applied(result));
                    }
                    boolean compared = ReplicaDigestCheck.isRequest(entries.getData());
                    if (compared || replica.isFull()) {
                        slots = commit(slots, completions);
                        uncommitted = 0;
                    }
                    if (compared) {
                        context.comparison().begin(index, replica);
                    }
                }
                entries.next();
            }
            Slots unused = commit(slots, completions);
        } catch (Throwable e) {
            failure = "cannot apply the Raft log: " + e.getMessage();
            if (!(e instanceof StaveException) && !(e instanceof ServiceException)) {
                LOG.log(Level.ERROR, "this replica cannot apply the log", e);
            }
            entries.setErrorAndRollback(Math.max(1, uncommitted), new Status(RaftError.ESTATEMACHINE, "%s", e));
        } finally {
            applying.end();
        }
    }

    /** Returns the slots after the commit. */
    private Slots commit(Slots before, List<Runnable> completions) {
        replica.commit();
        if (!replica.slots().equals(before)) {
            context.onSplit().run();
        }
        completions.forEach(Runnable::run);
        completions.clear();
        applying.begin();
        return replica.slots();
    }

    @Override
    public void onError(RaftException e) {
        if (failure.isEmpty()) {
            failure = String.valueOf(e.getStatus().getErrorMsg());
        }
    }

    @Override
    public void onLeaderStart(long term) {
        context.clock()
                .becomeLeader(replica.time() == 0 ? context.node().clock().millis() : replica.time());
        context.leadership().onLeaderElected(context.self(), term);
    }

    @Override
    public void onLeaderStop(Status status) {
        context.clock().becomeFollower();
        context.leadership().resign();
    }

    @Override
    public void onStartFollowing(LeaderChangeContext change) {
        context.leadership().onLeaderElected(change.getLeaderId(), change.getTerm());
    }

    @Override
    public void onStopFollowing(LeaderChangeContext change) {
        context.leadership().onLeaderLost(change.getTerm());
    }

    @Override
    public void onSnapshotSave(SnapshotWriter writer, Closure done) {
        try {
            replica.skipTo(lastIndex.getAsLong());
            context.node().maintenance().execute(() -> done.run(save(writer)));
        } catch (RuntimeException e) {
            done.run(failed("cannot take a snapshot", e));
        }
    }

    /** Returns EAGAIN: the log stays uncompacted and the next snapshot may succeed. EIO would stop JRaft. */
    private static Status failed(String what, Exception e) {
        LOG.log(Level.WARNING, what + ": " + e.getMessage());
        return new Status(RaftError.EAGAIN, "%s", e);
    }

    /** The copy may be ahead of the snapshot's index, which is safe because it records its own applied index. */
    private Status save(SnapshotWriter writer) {
        snapshotLacksDigests = false;
        try {
            // Verify new segments first: the digest of a corrupt segment would make peers accept it.
            files.copyTo(Path.of(writer.getPath(), CHECKPOINT));
            ReplicaSnapshots.addFilesWithDigests(writer, CHECKPOINT);
            long unusedCount = context.snapshots().incrementAndGet();
            return Status.OK();
        } catch (IOException | RuntimeException e) {
            if (e instanceof ServiceException refusal && refusal.reason() == ServiceException.Reason.DAMAGED) {
                context.damage().foundInData(String.valueOf(e.getMessage()));
            }
            return failed("cannot take a snapshot", e);
        }
    }

    /** A state machine that only creates a group's first snapshot, from a closed store. */
    static StateMachine forBootstrap(Path root) {
        return forBootstrap(root, null);
    }

    /** With the directory of a parent shard, the snapshot gets only the digests that the parent's has. */
    static StateMachine forBootstrap(Path root, @Nullable Path parent) {
        return new StateMachineAdapter() {
            @Override
            public void onApply(Iterator entries) {
                throw new IllegalStateException("a group has no entries before it is bootstrapped");
            }

            @Override
            public void onSnapshotSave(SnapshotWriter writer, Closure done) {
                try {
                    ReplicaFiles.link(data(root), Path.of(writer.getPath(), CHECKPOINT));
                    if (parent == null) {
                        ReplicaSnapshots.addFilesWithDigests(writer, CHECKPOINT);
                    } else {
                        ReplicaSnapshots.addFilesUnread(writer, CHECKPOINT, Path.of(RaftNodeOptions.snapshots(parent)));
                    }
                    done.run(Status.OK());
                } catch (IOException e) {
                    done.run(failed("cannot bootstrap the group", e));
                }
            }
        };
    }

    @Override
    public boolean onSnapshotLoad(SnapshotReader reader) {
        try {
            SnapshotMeta meta = reader.load();
            LogId last = new LogId(meta.getLastIncludedIndex(), meta.getLastIncludedTerm());
            if (replica.applied() < last.getIndex()) {
                // The files are linked, but verifying them takes long, so the old store stays open for stale reads.
                Directories.delete(root.resolve(NEXT));
                Directories.delete(root.resolve(OLD));
                var unused = Restore.asCheckpoint(Path.of(reader.getPath(), CHECKPOINT), root.resolve(NEXT), true);
            }
            installSnapshot(last, this::swapData);
            snapshotLacksDigests = ReplicaSnapshots.lacksDigests(reader);
            Directories.delete(root.resolve(OLD)); // also any leftover from a crash during the last install
            if (started) {
                // JRaft does not close the reader, which would pin these files until the next start.
                reader.close();
            }
            return true;
        } catch (RuntimeException | IOException e) {
            failure = "cannot install a snapshot: " + e.getMessage();
            return false;
        }
    }

    /**
     * Installs a snapshot, unless the replica is already as recent.
     *
     * @param last the last entry included in the snapshot
     * @param exchange replaces the replica's data with the snapshot's
     */
    void installSnapshot(LogId last, Runnable exchange) {
        long index = last.getIndex();
        loaded = last;
        if (replica.applied() < index) {
            LOG.log(Level.INFO, "installing a snapshot up to log index " + index);
            replica.replace(exchange);
            replica.skipTo(index);
            if (context.damage().replaced(context.node().machine().nanos())) {
                long unused = context.node().rebuilds().incrementAndGet();
                LOG.log(
                        Level.WARNING,
                        "this node has rebuilt its damaged replica of " + GroupContext.displayName(context.number())
                                + ". Check its disk");
            }
            context.onSplit().run();
        }
    }

    /**
     * Replaces the data with the restored snapshot. A crash leaves the old data, the new data, or none, in which case
     * the snapshot is loaded again.
     */
    private void swapData() {
        try {
            Path old = root.resolve(OLD);
            if (context.damage().keepsFiles()) {
                old = root.resolve(DAMAGED);
                Directories.delete(old);
                LOG.log(
                        Level.WARNING,
                        "other replicas are damaged too, so the damaged files are kept in " + old
                                + ". Delete them once the cluster is healthy");
            }
            DurableFiles.rename(data(root), old);
            DurableFiles.rename(root.resolve(NEXT), data(root));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
