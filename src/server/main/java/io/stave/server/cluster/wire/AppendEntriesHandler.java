package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.impl.core.AppendEntriesRequestProcessor;
import com.alipay.sofa.jraft.storage.LogManager;
import com.alipay.sofa.jraft.util.RpcFactoryHelper;
import com.google.protobuf.Message;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * Lets a follower accept an AppendEntries request that overlaps entries it has already compacted. A leader sends one if
 * it missed the responses and the follower has taken a snapshot since. JRaft rejects it because the terms of those
 * entries are gone; the leader then backs up further, and the follower is stuck until the leader has a newer snapshot.
 *
 * <p>It also implements the {@link FollowerMode}s, since JRaft has no way to ask for a snapshot.
 */
final class AppendEntriesHandler extends AppendEntriesRequestProcessor {

    AppendEntriesHandler(Executor executor) {
        super(executor);
    }

    @Override
    public Message processRequest0(RaftServerService service, AppendEntriesRequest request, RpcRequestClosure done) {
        NodeImpl node = (NodeImpl) service;
        FollowerMode mode = node.getOptions() instanceof FollowerMode.Source source
                ? source.followerMode(request.getTerm())
                : FollowerMode.NORMAL;
        if (mode == FollowerMode.NORMAL) {
            return super.processRequest0(service, withoutCompactedEntries(request, node), done);
        }
        if (request.getEntriesCount() == 0 && !request.hasData()) {
            // A heartbeat; a probe has empty data. Index 0 matches every log, and commits nothing.
            AppendEntriesRequest beat =
                    request.toBuilder().setPrevLogIndex(0).setPrevLogTerm(0).build();
            return super.processRequest0(service, beat, done);
        }
        if (mode == FollowerMode.PAUSED) {
            return RpcFactoryHelper.responseFactory()
                    .newResponse(defaultResp(), RaftError.EBUSY, "the replica is waiting for a snapshot");
        }
        // Every group starts from a snapshot that includes entry 2, so the leader cannot continue from its log.
        return AppendEntriesResponse.newBuilder()
                .setTerm(request.getTerm())
                .setSuccess(false)
                .setLastLogIndex(1)
                .build();
    }

    /**
     * Compacted entries are committed, so every leader has the same ones. JRaft still checks the term and everything
     * else.
     */
    private static AppendEntriesRequest withoutCompactedEntries(AppendEntriesRequest request, NodeImpl node) {
        long previous = request.getPrevLogIndex();
        if (previous == 0 && request.getEntriesCount() == 0) {
            return request; // A heartbeat during a snapshot transfer, which must not depend on a possibly corrupt log.
        }
        LogManager log = JRaftLogAccess.of(node);
        long first = log.getFirstLogIndex();
        if (previous >= first || log.getTerm(previous) != 0) {
            return request;
        }
        // The oldest committed entry with a known term: the log's first, or the last one in the snapshot.
        long known = Math.min(first, JRaftLogAccess.applied(node));
        if (previous >= known) {
            return request;
        }
        List<EntryMeta> entries = request.getEntriesList();
        int skipped = (int) Math.min(entries.size(), known - previous);
        long leadersTerm = skipped == 0
                ? request.getPrevLogTerm()
                : entries.get(skipped - 1).getTerm();
        long ownTerm = log.getTerm(known);
        if (leadersTerm > ownTerm) {
            return request; // The logs have diverged: the leader was elected by nodes that had lost these entries.
        }
        long bytes =
                entries.stream().limit(skipped).mapToLong(EntryMeta::getDataLen).sum();
        return request.toBuilder()
                .setPrevLogIndex(known)
                .setPrevLogTerm(previous + skipped == known ? leadersTerm : ownTerm)
                .clearEntries()
                .addAllEntries(entries.subList(skipped, entries.size()))
                .setData(request.getData().substring((int) bytes))
                .build();
    }
}
