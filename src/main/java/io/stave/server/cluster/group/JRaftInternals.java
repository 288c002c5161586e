package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.BootstrapOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import com.google.protobuf.Message;
import io.stave.server.cluster.wire.EngineLog;
import java.util.Set;

/**
 * What a group needs of how the Raft engine works inside, beyond what it promises. {@code JRaftInternalsTest} fails
 * where a new version of it works otherwise. {@link EngineLog} and the request processors beside it lean on that too.
 */
final class JRaftInternals {

    /**
     * What it says of entries that it has not taken. It has one code for that, and for a lead that was lost later, when
     * others may have the entry.
     */
    static final Set<String> NOT_TAKEN =
            Set.of("Is not leader.", "Is transferring leadership.", "Node is shutting down.");

    private JRaftInternals() {}

    /** Whether an entry that has ended so is in no log. */
    static boolean isNotTaken(Status status) {
        return NOT_TAKEN.contains(String.valueOf(status.getErrorMsg()));
    }

    /**
     * Whether the engine reads an entry of the log only for its term, as a leader does for each heartbeat. If that
     * fails, it keeps a lock for ever, and cannot even be stopped.
     */
    static boolean asksForTerm() {
        return isCalledBy("getTermFromLogStorage", 4);
    }

    /**
     * Whether the engine asks as a leader, to tell a follower the term of the entry before those that it sends. Only
     * this caller keeps its lock on a failure, and it does nothing else with the term.
     */
    static boolean asksForFollower() {
        return isCalledBy("fillCommonFields", 6);
    }

    private static boolean isCalledBy(String method, int depth) {
        return StackWalker.getInstance().walk(frames -> frames.limit(depth)
                .anyMatch(frame -> frame.getMethodName().equals(method)));
    }

    /**
     * Has a node go on to a term, if that is higher than its own, and await or elect a leader again: by a request from
     * a candidate without entries, for whom nobody votes, so that only its term counts.
     *
     * @return the answer to the candidate
     */
    static Message raiseTerm(NodeImpl node, GroupContext context, long term) {
        return node.handleRequestVoteRequest(withoutEntries(context, context.self())
                .setTerm(term)
                .setPreVote(false)
                .build());
    }

    /**
     * Asks whether the engine of another member works. It has no request for that, but a pre-vote that nobody can grant
     * changes nothing, and only a running one answers it.
     */
    static void ping(NodeImpl node, GroupContext context, PeerId other, int millis, Closure done) {
        RequestVoteRequest request =
                withoutEntries(context, other).setTerm(0).setPreVote(true).build();
        RpcResponseClosure<Message> answered = new RpcResponseClosureAdapter<>() {
            @Override
            public void run(Status status) {
                done.run(
                        status.isOk()
                                ? status
                                : new Status(RaftError.EHOSTDOWN, "%s does not answer", other.getEndpoint()));
            }
        };
        var unused = node.getRpcService().invokeWithDone(other.getEndpoint(), request, answered, millis);
    }

    private static RequestVoteRequest.Builder withoutEntries(GroupContext context, PeerId to) {
        return RequestVoteRequest.newBuilder()
                .setGroupId(context.name())
                .setServerId(context.self().toString())
                .setPeerId(to.toString())
                .setLastLogTerm(0)
                .setLastLogIndex(0);
    }

    /**
     * Writes the first log and snapshot of a group. The engine's own method for that does not wait for the thread that
     * writes the log, which then never ends.
     */
    static boolean bootstrap(BootstrapOptions options) throws InterruptedException {
        NodeImpl node = new NodeImpl(options.getGroupId(), null);
        boolean done = node.bootstrap(options);
        node.shutdown();
        node.join();
        if (done) {
            EngineLog.of(node).join();
        }
        return done;
    }

    /** Changes after how long without a leader a running node stands for election. */
    static void setElectionMillis(NodeImpl node, int timeout, int delay) {
        node.getOptions().getRaftOptions().setMaxElectionDelayMs(delay);
        node.resetElectionTimeoutMs(timeout);
    }

    /**
     * Has another node lead. The engine reads the time for elections once when it begins with that, and takes writes
     * again if nobody else has taken over by then.
     */
    static Status transferLead(NodeImpl node, PeerId to, int millis) {
        int normal = node.getOptions().getElectionTimeoutMs();
        node.getOptions().setElectionTimeoutMs(millis);
        Status status = node.transferLeadershipTo(to);
        node.getOptions().setElectionTimeoutMs(normal);
        return status;
    }
}
