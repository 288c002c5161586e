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
import io.stave.server.cluster.wire.JRaftLogAccess;
import java.util.Set;

/**
 * Collects the dependencies on JRaft's undocumented behavior. {@code JRaftInternalsTest} fails if a new JRaft version
 * changes it. {@link JRaftLogAccess} and the request processors in its package rely on internals too.
 */
final class JRaftInternals {

    /**
     * JRaft's messages for entries that it never appended. The error code is not enough: it is also used when
     * leadership is lost later, and followers may have the entry.
     */
    static final Set<String> NOT_APPENDED =
            Set.of("Is not leader.", "Is transferring leadership.", "Node is shutting down.");

    private JRaftInternals() {}

    /** Whether this status guarantees that the entry is in no log. */
    static boolean wasNotAppended(Status status) {
        return NOT_APPENDED.contains(String.valueOf(status.getErrorMsg()));
    }

    /**
     * Whether JRaft is reading an entry only for its term, as a leader does for each heartbeat. If that read throws,
     * JRaft leaks a lock and cannot even be shut down.
     */
    static boolean isTermLookup() {
        return isCalledBy("getTermFromLogStorage", 4);
    }

    /**
     * Whether a leader is looking up {@code prevLogTerm} for a follower. Only this caller leaks its lock on failure,
     * and it uses the term for nothing else.
     */
    static boolean isReplicatorLookup() {
        return isCalledBy("fillCommonFields", 6);
    }

    private static boolean isCalledBy(String method, int depth) {
        return StackWalker.getInstance()
                .walk(frames -> frames.limit(depth)
                        .anyMatch(frame -> frame.getMethodName().equals(method)));
    }

    /**
     * Raises a node's term, if {@code term} is higher, so that it waits for or elects a new leader. This fakes a vote
     * request from a candidate with an empty log, which gets no vote, so only its term has an effect.
     *
     * @return the vote response
     */
    static Message raiseTerm(NodeImpl node, GroupContext context, long term) {
        return node.handleRequestVoteRequest(emptyLogVoteRequest(context, context.self())
                .setTerm(term)
                .setPreVote(false)
                .build());
    }

    /**
     * Checks that a peer's JRaft node is running. JRaft has no ping, but a pre-vote that cannot be granted changes
     * nothing, and only a running node responds to it.
     */
    static void ping(NodeImpl node, GroupContext context, PeerId other, int millis, Closure done) {
        RequestVoteRequest request =
                emptyLogVoteRequest(context, other).setTerm(0).setPreVote(true).build();
        RpcResponseClosure<Message> response = new RpcResponseClosureAdapter<>() {
            @Override
            public void run(Status status) {
                done.run(
                        status.isOk()
                                ? status
                                : new Status(RaftError.EHOSTDOWN, "%s does not answer", other.getEndpoint()));
            }
        };
        var unused = node.getRpcService().invokeWithDone(other.getEndpoint(), request, response, millis);
    }

    private static RequestVoteRequest.Builder emptyLogVoteRequest(GroupContext context, PeerId to) {
        return RequestVoteRequest.newBuilder()
                .setGroupId(context.name())
                .setServerId(context.self().toString())
                .setPeerId(to.toString())
                .setLastLogTerm(0)
                .setLastLogIndex(0);
    }

    /**
     * Writes a group's initial log and snapshot. JRaft's own method does not join the log writer thread, which then
     * never exits.
     */
    static boolean bootstrap(BootstrapOptions options) throws InterruptedException {
        NodeImpl node = new NodeImpl(options.getGroupId(), null);
        boolean done = node.bootstrap(options);
        node.shutdown();
        node.join();
        if (done) {
            JRaftLogAccess.of(node).join();
        }
        return done;
    }

    /** Changes the election timeout of a running node, and its maximum random delay. */
    static void setElectionMillis(NodeImpl node, int timeout, int delay) {
        node.getOptions().getRaftOptions().setMaxElectionDelayMs(delay);
        node.resetElectionTimeoutMs(timeout);
    }

    /**
     * Transfers leadership. JRaft reads the election timeout once at the start, and accepts writes again if the
     * transfer has not finished by then.
     */
    static Status transferLeadership(NodeImpl node, PeerId to, int millis) {
        int normal = node.getOptions().getElectionTimeoutMs();
        node.getOptions().setElectionTimeoutMs(millis);
        Status status = node.transferLeadershipTo(to);
        node.getOptions().setElectionTimeoutMs(normal);
        return status;
    }
}
