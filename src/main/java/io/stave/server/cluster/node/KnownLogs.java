package io.stave.server.cluster.node;

import io.stave.server.cluster.wire.Link;
import io.stave.server.replica.ReplicaState;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;

/** How far the logs of groups were that have no replica on this node, when it last reached them. */
public final class KnownLogs {

    /** What time it was there. */
    private final ConcurrentMap<Integer, Long> times = new ConcurrentHashMap<>();

    /** Up to which version their leaders had applied them. */
    private final ConcurrentMap<Integer, Long> versions = new ConcurrentHashMap<>();

    /**
     * A leader has said how far it is.
     *
     * @param epoch how often the cluster has gone on without lost nodes
     * @param isInDoubt whether this node has not reached the group for some time: then it knows nothing of what was
     *     written since, though it may hear of it
     */
    public void heard(int group, long time, long epoch, long applied, boolean isInDoubt) {
        if (!isInDoubt) {
            versions.merge(group, ReplicaState.version(epoch, applied), Math::max);
            times.merge(group, time - Link.LEEWAY_MILLIS, Math::max);
        }
    }

    public long time(int group) {
        return times.getOrDefault(group, 0L);
    }

    public long version(int group) {
        return versions.getOrDefault(group, 0L);
    }
}
