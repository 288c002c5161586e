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
 * Lets a follower acknowledge a snapshot that is older than what it has applied. A leader offers one if it missed the
 * responses to entries and has since compacted them. JRaft would download it, reject it as stale, and be offered it
 * again until either side takes a newer one.
 */
final class InstallSnapshotHandler extends InstallSnapshotRequestProcessor {

    InstallSnapshotHandler(Executor executor) {
        super(executor);
    }

    @Override
    public Message processRequest0(RaftServerService service, InstallSnapshotRequest request, RpcRequestClosure done) {
        SnapshotMeta snapshot = request.getMeta();
        if (snapshot.getLastIncludedIndex() < JRaftLogAccess.applied((NodeImpl) service)) {
            // Probe with an empty append, so that JRaft checks the leader's term and that both logs have this entry.
            AppendEntriesRequest probe = AppendEntriesRequest.newBuilder()
                    .setGroupId(request.getGroupId())
                    .setServerId(request.getServerId())
                    .setPeerId(request.getPeerId())
                    .setTerm(request.getTerm())
                    .setPrevLogIndex(snapshot.getLastIncludedIndex())
                    .setPrevLogTerm(snapshot.getLastIncludedTerm())
                    .setCommittedIndex(0)
                    .build();
            if (service.handleAppendEntriesRequest(probe, done) instanceof AppendEntriesResponse response
                    && response.getSuccess()) {
                return InstallSnapshotResponse.newBuilder()
                        .setTerm(response.getTerm())
                        .setSuccess(true)
                        .build();
            }
        }
        return super.processRequest0(service, request, done);
    }
}
