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
 * Lets a voter grant a pre-vote to a candidate whose membership entry it has missed. JRaft rejects such pre-votes, so
 * if that candidate has the longest log and every vote is needed, no leader is ever elected.
 */
final class RequestVoteHandler extends RequestVoteRequestProcessor {

    RequestVoteHandler(Executor executor) {
        super(executor);
    }

    @Override
    public Message processRequest0(RaftServerService service, RequestVoteRequest request, RpcRequestClosure done) {
        NodeImpl node = (NodeImpl) service;
        Configuration known = node.getCurrentConf();
        if (!request.getPreVote() || known == null || known.contains(PeerId.parsePeer(request.getServerId()))) {
            return super.processRequest0(service, request, done);
        }
        // A pre-vote is not binding, so it can be evaluated under this node's own id, which a non-voter still rejects.
        // A removed node gains nothing, since it lacks the entry that removed it.
        return service.handlePreVoteRequest(request.toBuilder()
                .setServerId(node.getNodeId().getPeerId().toString())
                .build());
    }
}
