package io.stave.server.cluster.node;

import io.stave.server.cluster.wire.PeerLink;
import io.stave.server.replica.ReplicaState;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;

/**
 * The clock reading ({@code LogClock}) and highest version that the leader last reported, for each shard that has no
 * replica on this node. A write that this node queues while that leader is unreachable ({@code HandOff}) carries them,
 * to identify the writes that came before it.
 */
public final class RemoteLogPositions {

    /** Log times, by group. */
    private final ConcurrentMap<Integer, Long> times = new ConcurrentHashMap<>();

    /** The versions that the leaders had applied, by group. */
    private final ConcurrentMap<Integer, Long> versions = new ConcurrentHashMap<>();

    /**
     * Records a leader's reported position.
     *
     * @param epoch the current recovery epoch
     * @param isInDoubt whether this node has been unable to reach the group for a while. The report is then ignored,
     *     because the node has seen none of the writes since
     */
    public void update(int group, long time, long epoch, long applied, boolean isInDoubt) {
        if (!isInDoubt) {
            versions.merge(group, ReplicaState.version(epoch, applied), Math::max);
            times.merge(group, time - PeerLink.LEEWAY_MILLIS, Math::max);
        }
    }

    public long time(int group) {
        return times.getOrDefault(group, 0L);
    }

    public long version(int group) {
        return versions.getOrDefault(group, 0L);
    }
}
