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
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.machine.Progress;
import io.stave.server.replica.Replica;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction.Outcome;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Applies the entries of the log to a replica, and exchanges all of its data where the log does not reach back.
 *
 * <p>No method throws: the engine would then answer reads that wait for an entry from the data without it.
 */
public final class ReplicaMachine extends StateMachineAdapter {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Where the checkpoint lies in a snapshot, beside the engine's own file. */
    private static final String CHECKPOINT = "data";

    /** Where the data lies for a moment when that of a snapshot has taken its place. */
    private static final String OLD = "data.old";

    private final GroupContext context;
    private final Replica replica;
    private final Path root;
    private final ReplicaFiles files;
    private final LongSupplier lastIndex;
    private final Progress applying = new Progress();
    private volatile String failure = "";
    private volatile boolean started;
    private volatile boolean hasCopy;

    /** The last entry that is in the snapshot which was loaded last. */
    private volatile LogId loaded = new LogId();

    /**
     * Creates it.
     *
     * @param replica lies in the node's directory
     * @param lastIndex how far the engine has come, whose own entries are not given to this class
     */
    ReplicaMachine(GroupContext context, Replica replica, LongSupplier lastIndex) {
        this.context = context;
        this.replica = replica;
        this.root = context.root();
        this.files = new ReplicaFiles(root, replica);
        this.lastIndex = lastIndex;
    }

    /** How long the store has not taken what is being applied, in milliseconds; 0 if nothing is. */
    long applyingMillis() {
        return applying.millis();
    }

    /** Says that the engine has loaded what snapshot it had: any other one comes from another node. */
    void started() {
        started = true;
    }

    /** Whether the last snapshot came from another node, and takes as much space as the data until the next one. */
    boolean hasCopy() {
        return hasCopy;
    }

    LogId loaded() {
        return loaded;
    }

    /** Copies of the data, with all that is applied. */
    ReplicaFiles files() {
        return files;
    }

    /** Why this replica cannot go on; empty if it can. */
    String failure() {
        return failure;
    }

    public static Path data(Path root) {
        return root.resolve("data");
    }

    @Override
    public void onApply(Iterator entries) {
        List<Runnable> answers = new ArrayList<>();
        int uncommitted = 0;
        applying.begin();
        try {
            while (entries.hasNext()) {
                long index = entries.getIndex();
                // After a start the engine brings everything since the last snapshot.
                if (index > replica.applied()) {
                    uncommitted++;
                    Attempt<Outcome> answer = replica.apply(index, entries.getData());
                    context.clock().applied(replica.reached());
                    if (entries.done() instanceof Proposal proposal) {
                        answers.add(() -> proposal.applied(answer));
                    }
                    boolean compared = Comparison.isAskedFor(entries.getData());
                    if (compared || replica.isFull()) {
                        commit(answers);
                        uncommitted = 0;
                    }
                    if (compared) {
                        context.comparison().begin(index, replica);
                    }
                }
                entries.next();
            }
            commit(answers);
        } catch (Throwable e) {
            failure = "the log cannot be applied to the data: " + e.getMessage();
            if (!(e instanceof StaveException) && !(e instanceof ServiceException)) {
                LOG.log(Level.ERROR, "this replica cannot apply the log", e);
            }
            entries.setErrorAndRollback(Math.max(1, uncommitted), new Status(RaftError.ESTATEMACHINE, "%s", e));
        } finally {
            applying.end();
        }
    }

    private void commit(List<Runnable> answers) {
        Slots before = replica.slots();
        replica.commit();
        if (!replica.slots().equals(before)) {
            context.divided().run();
        }
        answers.forEach(Runnable::run);
        answers.clear();
        applying.begin();
    }

    @Override
    public void onError(RaftException e) {
        if (failure.isEmpty()) {
            failure = String.valueOf(e.getStatus().getErrorMsg());
        }
    }

    @Override
    public void onLeaderStart(long term) {
        context.clock().lead(replica.time() == 0 ? context.node().clock().millis() : replica.time());
        context.leadership().begins(context.self(), term);
    }

    @Override
    public void onLeaderStop(Status status) {
        context.clock().follow();
        context.leadership().resign();
    }

    @Override
    public void onStartFollowing(LeaderChangeContext change) {
        context.leadership().begins(change.getLeaderId(), change.getTerm());
    }

    @Override
    public void onStopFollowing(LeaderChangeContext change) {
        context.leadership().ends(change.getTerm());
    }

    @Override
    public void onSnapshotSave(SnapshotWriter writer, Closure done) {
        try {
            replica.skipTo(lastIndex.getAsLong());
            context.node().workers().execute(() -> done.run(save(writer)));
        } catch (RuntimeException e) {
            done.run(failed("no snapshot was taken", e));
        }
    }

    /** The log stays as long as it is, and the next snapshot may succeed. After an EIO the engine would stop. */
    private static Status failed(String what, Exception e) {
        LOG.log(Level.WARNING, what + ": " + e.getMessage());
        return new Status(RaftError.EAGAIN, "%s", e);
    }

    /** It may be ahead of the snapshot's index, for it says itself how far it is applied. */
    private Status save(SnapshotWriter writer) {
        try {
            // The digest of a damaged segment would have other nodes take it.
            files.copyTo(Path.of(writer.getPath(), CHECKPOINT), ReplicaSnapshots.described(writer));
            ReplicaSnapshots.describe(writer, CHECKPOINT);
            long unusedCount = context.snapshots().incrementAndGet();
            hasCopy = false;
            return Status.OK();
        } catch (IOException | RuntimeException e) {
            if (e instanceof ServiceException refusal && refusal.reason() == ServiceException.Reason.DAMAGED) {
                context.damaged(String.valueOf(e.getMessage()));
            }
            return failed("no snapshot was taken", e);
        }
    }

    /** What makes the first snapshot of a group, of data that nobody has open. */
    static StateMachine founding(Path root) {
        return new StateMachineAdapter() {
            @Override
            public void onApply(Iterator entries) {
                throw new IllegalStateException("a group has no entries before it is founded");
            }

            @Override
            public void onSnapshotSave(SnapshotWriter writer, Closure done) {
                try {
                    ReplicaFiles.link(data(root), Path.of(writer.getPath(), CHECKPOINT));
                    ReplicaSnapshots.describe(writer, CHECKPOINT);
                    done.run(Status.OK());
                } catch (IOException e) {
                    done.run(failed("no group is founded", e));
                }
            }
        };
    }

    @Override
    public boolean onSnapshotLoad(SnapshotReader reader) {
        try {
            SnapshotMeta meta = (SnapshotMeta) reader.load();
            LogId last = new LogId(meta.getLastIncludedIndex(), meta.getLastIncludedTerm());
            takeOver(last, () -> exchange(Path.of(reader.getPath(), CHECKPOINT)));
            Directories.delete(root.resolve(OLD)); // also what a crash has left of the last time
            if (started) {
                hasCopy = true;
                // The engine forgets it, and would keep these files until the next start.
                reader.close();
            }
            return true;
        } catch (RuntimeException | IOException e) {
            failure = "the data of a snapshot cannot be taken over: " + e.getMessage();
            return false;
        }
    }

    /**
     * Goes on from a snapshot, unless the data is as new.
     *
     * @param last entry that is in it
     * @param exchange puts the copy of the data that it has in the place of this one's
     */
    void takeOver(LogId last, Runnable exchange) {
        long index = last.getIndex();
        loaded = last;
        if (replica.applied() < index) {
            LOG.log(Level.INFO, "taking over the data up to entry " + index + " of the log from a snapshot");
            replica.replace(exchange);
            replica.skipTo(index);
            context.divided().run();
        }
    }

    /**
     * Puts a copy in the place of the data. After a crash either is there, or nothing and the snapshot is loaded again.
     */
    private void exchange(Path checkpoint) {
        Path data = data(root);
        Path next = root.resolve("data.next");
        Path old = root.resolve(OLD);
        try {
            Directories.delete(next);
            Directories.delete(old);
            var unused = Stave.restore(checkpoint, next);
            DurableFiles.rename(data, old);
            DurableFiles.rename(next, data);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
