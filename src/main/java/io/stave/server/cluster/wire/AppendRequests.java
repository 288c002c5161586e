package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.impl.core.AppendEntriesRequestProcessor;
import com.alipay.sofa.jraft.storage.LogManager;
import com.google.protobuf.Message;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * Has a follower accept entries that it has cut from its log. A leader sends those if it has missed the answers, and
 * the follower has taken a snapshot meanwhile. The engine refuses them, for it does not know their terms any more; the
 * leader then goes back further, and the follower gets nothing new until the leader has a newer snapshot.
 */
final class AppendRequests extends AppendEntriesRequestProcessor {

    AppendRequests(Executor executor) {
        super(executor);
    }

    @Override
    public Message processRequest0(RaftServerService service, AppendEntriesRequest request, RpcRequestClosure done) {
        return super.processRequest0(service, withoutCutEntries(request, (NodeImpl) service), done);
    }

    /** What was cut is committed, so each leader has the same. The engine still judges the term, and all the rest. */
    private static AppendEntriesRequest withoutCutEntries(AppendEntriesRequest request, NodeImpl node) {
        long previous = request.getPrevLogIndex();
        if (previous == 0 && request.getEntriesCount() == 0) {
            return request; // A heartbeat while a snapshot is sent, which must not depend on a log that may be damaged.
        }
        LogManager log = EngineLog.of(node);
        long first = log.getFirstLogIndex();
        if (previous >= first || log.getTerm(previous) != 0) {
            return request;
        }
        // The oldest committed entry whose term is known: the first of the log, or the last of the snapshot before it.
        long known = Math.min(first, EngineLog.applied(node));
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
            return request; // These are other entries: the leader was elected by nodes that had forgotten the old ones.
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
