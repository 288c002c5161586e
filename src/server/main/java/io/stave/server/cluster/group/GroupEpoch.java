package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.LogEntryCorruptedException;
import com.google.protobuf.Message;
import io.stave.server.cluster.control.QuorumRecovery;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Applies a forced recovery from quorum loss ({@link QuorumRecovery}) to this node's member of one Raft group. Each
 * recovery starts a new <i>epoch</i>, which forms the high bits of the Raft term, so leaders from before the recovery
 * are fenced off.
 */
public final class GroupEpoch {

    /** The epoch forms the high bits of the Raft term, so its terms exceed those of all earlier epochs. */
    private static final int TERM_BITS = 32;

    private final GroupContext context;
    private final RaftLog entries;
    private final Replica replica;
    private final ReplicaStateMachine stateMachine;
    private final NodeImpl node;
    private final AtomicBoolean raising = new AtomicBoolean();

    GroupEpoch(
            GroupContext context, RaftLog entries, Replica replica, ReplicaStateMachine stateMachine, NodeImpl node) {
        this.context = context;
        this.entries = entries;
        this.replica = replica;
        this.stateMachine = stateMachine;
        this.node = node;
    }

    /** Fences off leaders of earlier epochs. On return, everything that JRaft has accepted is in the log. */
    public void begin() {
        begin(node, context);
    }

    /** Fences off earlier epochs right after JRaft has started. */
    static void begin(NodeImpl node, GroupContext context) {
        long epoch = context.node().epoch().get();
        if (epoch > 0) {
            Message unused = JRaftInternals.raiseTerm(node, context, epoch << TERM_BITS);
        }
    }

    /** Whether an entry was written by a leader of this epoch or a later one. */
    public static boolean isInOrAfter(long epoch, EntryId entry) {
        return entry.term() >> TERM_BITS >= epoch;
    }

    /** Whether there is a leader that was elected in the current epoch. */
    public boolean hasLeader() {
        LeaderTracker known = context.leadership();
        return known.leader() != null
                && known.term() >> TERM_BITS >= context.node().epoch().get();
    }

    /** The last entry on this node, applied or not. */
    public EntryId last() {
        LogId inLog = entries.lastId();
        LogId last = inLog.compareTo(stateMachine.loaded()) > 0 ? inLog : stateMachine.loaded();
        return new EntryId(last.getIndex(), last.getTerm());
    }

    /** For a status report, which a failed disk makes all the more important. */
    public @Nullable EntryId lastIfReadable() {
        try {
            return last();
        } catch (LogEntryCorruptedException e) {
            return null;
        }
    }

    /**
     * Forces a configuration with this node as the only voter. It becomes leader shortly afterwards.
     *
     * @param learners the nodes to keep as learners
     */
    public void forceSingleVoter(List<PeerId> learners) {
        Status status = node.resetPeers(new Configuration(List.of(context.self()), learners));
        if (!status.isOk()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE, "this node cannot become the only voter: " + status.getErrorMsg());
        }
    }

    /**
     * Whether key versions have been raised for this epoch, so that none can be issued twice. If not, proposes the
     * raise.
     */
    boolean ensureVersionsRaised() {
        long epoch = context.node().epoch().get();
        if (replica.state().epoch() >= epoch) {
            return true;
        }
        if (raising.compareAndSet(false, true)) {
            Proposal raise = new Proposal(context.node().throttle());
            var unused = raise.result().whenComplete((done, failure) -> raising.set(false));
            byte[] entry = TransactionCodec.encode(ServiceTransaction.of(new RaiseVersions(epoch)));
            node.apply(new Task(ByteBuffer.wrap(entry), raise));
        }
        return false;
    }
}
