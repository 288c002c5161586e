package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.google.protobuf.Message;
import io.stave.server.cluster.control.Recovery;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/** What a node's part in a group does when the cluster goes on without nodes that were lost; see {@link Recovery}. */
public final class GroupEpoch {

    /** The engine's terms of an epoch are higher than all of those before. */
    private static final int TERM_BITS = 32;

    private final GroupContext context;
    private final RaftLog entries;
    private final Replica replica;
    private final ReplicaMachine machine;
    private final NodeImpl node;
    private final AtomicBoolean raising = new AtomicBoolean();

    GroupEpoch(GroupContext context, RaftLog entries, Replica replica, ReplicaMachine machine, NodeImpl node) {
        this.context = context;
        this.entries = entries;
        this.replica = replica;
        this.machine = machine;
        this.node = node;
    }

    /**
     * Has the engine take nothing any more from leaders of an earlier epoch. When this returns, all that it has taken
     * is in the log.
     */
    public void begin() {
        begin(node, context);
    }

    /** Likewise, when the engine has started. */
    static void begin(NodeImpl node, GroupContext context) {
        long epoch = context.node().epoch().get();
        if (epoch > 0) {
            Message unused = JRaftInternals.raiseTerm(node, context, epoch << TERM_BITS);
        }
    }

    /** Whether an entry is of a leader of an epoch, or of a later one. */
    public static boolean isOf(long epoch, LogId entry) {
        return entry.getTerm() >> TERM_BITS >= epoch;
    }

    /** Whether somebody leads who was elected in the present epoch. */
    public boolean isLed() {
        Leadership known = context.leadership();
        return known.leader() != null
                && known.term() >> TERM_BITS >= context.node().epoch().get();
    }

    /** The last entry that this node has, whether it is applied or not. */
    public LogId last() {
        LogId last = entries.lastId();
        return last.compareTo(machine.loaded()) > 0 ? last : machine.loaded();
    }

    /**
     * Has this node go on with the group alone, whoever was in it. It leads a little later.
     *
     * @param learners get its data, and do not vote
     */
    public void leadAlone(List<PeerId> learners) {
        Status status = node.resetPeers(new Configuration(List.of(context.self()), learners));
        if (!status.isOk()) {
            throw new ServiceException(Reason.UNAVAILABLE, "this node cannot go on alone: " + status.getErrorMsg());
        }
    }

    /** Whether nobody can have been given the versions that this node gives as the leader; if not, it sees to that. */
    boolean hasNewVersions() {
        long epoch = context.node().epoch().get();
        if (replica.state().epoch() >= epoch) {
            return true;
        }
        if (raising.compareAndSet(false, true)) {
            Proposal raise = new Proposal(context.node().pace());
            var unused = raise.result().whenComplete((done, failure) -> raising.set(false));
            byte[] entry = TransactionForm.encode(Transaction.of(new RaiseVersions(epoch)));
            node.apply(new Task(ByteBuffer.wrap(entry), raise));
        }
        return false;
    }
}
