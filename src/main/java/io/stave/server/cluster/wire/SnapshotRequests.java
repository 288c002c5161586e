package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.alipay.sofa.jraft.rpc.impl.core.InstallSnapshotRequestProcessor;
import com.google.protobuf.Message;
import java.util.concurrent.Executor;

/**
 * Has a follower say that it has a snapshot if it has applied more than that. A leader offers such a one if it has
 * missed the answers to entries, and cut them from its log meanwhile. The engine would fetch it, refuse it as too old,
 * and be offered it again until either side takes a newer one.
 */
final class SnapshotRequests extends InstallSnapshotRequestProcessor {

    SnapshotRequests(Executor executor) {
        super(executor);
    }

    @Override
    public Message processRequest0(RaftServerService service, InstallSnapshotRequest request, RpcRequestClosure done) {
        SnapshotMeta snapshot = request.getMeta();
        if (snapshot.getLastIncludedIndex() < EngineLog.applied((NodeImpl) service)) {
            // As a probe, so that the engine judges the leader's term, and whether both logs have the same entry.
            AppendEntriesRequest probe = AppendEntriesRequest.newBuilder()
                    .setGroupId(request.getGroupId())
                    .setServerId(request.getServerId())
                    .setPeerId(request.getPeerId())
                    .setTerm(request.getTerm())
                    .setPrevLogIndex(snapshot.getLastIncludedIndex())
                    .setPrevLogTerm(snapshot.getLastIncludedTerm())
                    .setCommittedIndex(0)
                    .build();
            if (service.handleAppendEntriesRequest(probe, done) instanceof AppendEntriesResponse answer
                    && answer.getSuccess()) {
                return InstallSnapshotResponse.newBuilder()
                        .setTerm(answer.getTerm())
                        .setSuccess(true)
                        .build();
            }
        }
        return super.processRequest0(service, request, done);
    }
}
