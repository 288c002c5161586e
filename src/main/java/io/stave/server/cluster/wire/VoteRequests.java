package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.impl.core.RequestVoteRequestProcessor;
import com.google.protobuf.Message;
import java.util.concurrent.Executor;

/**
 * Has a voter judge a candidate by its log, also if it has missed the entry that made the candidate a member. The
 * engine refuses the pre-vote of such a candidate; if that one has the longest log and every vote is needed, nobody is
 * ever elected.
 */
final class VoteRequests extends RequestVoteRequestProcessor {

    VoteRequests(Executor executor) {
        super(executor);
    }

    @Override
    public Message processRequest0(RaftServerService service, RequestVoteRequest request, RpcRequestClosure done) {
        NodeImpl node = (NodeImpl) service;
        Configuration known = node.getCurrentConf();
        if (!request.getPreVote() || known == null || known.contains(PeerId.parsePeer(request.getServerId()))) {
            return super.processRequest0(service, request, done);
        }
        // A pre-vote binds nobody, so it can be asked in this node's own name, which a node without a vote still
        // refuses. One that was removed gains nothing: it lacks the entry that has removed it.
        return service.handlePreVoteRequest(request.toBuilder()
                .setServerId(node.getNodeId().getPeerId().toString())
                .build());
    }
}
