package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.machine.DiskSpaceGuard;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Everything that a node keeps for one Raft group, apart from the running {@link RaftMember}, whose restarts it
 * survives. A cluster has one group per shard, plus the <i>home group</i> of all nodes, which holds the cluster's
 * metadata and, in an unsharded cluster, all data.
 *
 * @param number {@link #HOME}, or a shard number
 * @param root the directory of this node's replica
 * @param self this node's peer id in the group
 * @param clock the log time, by which the group's keys expire
 * @param snapshots the number of snapshots taken to compact the log
 * @param snapshotBytes the snapshot bytes received
 * @param damage the corruption found in the replica
 * @param onSplit called on the apply thread when the group has given up slots in a split
 */
public record GroupContext(
        int number,
        Path root,
        PeerId self,
        NodeContext node,
        LogClock clock,
        LeaderTracker leadership,
        DiskSpaceGuard space,
        ReplicaDigestCheck comparison,
        AtomicLong snapshots,
        AtomicLong snapshotBytes,
        ReplicaDamage damage,
        Runnable onSplit) {

    /**
     * The home group, which all nodes belong to. It holds all data or, in a sharded cluster, the cluster's metadata.
     */
    public static final int HOME = 1;

    public static GroupContext of(int number, Path root, PeerId self, NodeContext node, Runnable onSplit) {
        return new GroupContext(
                number,
                root,
                self,
                node,
                new LogClock(node.machine()::nanos),
                new LeaderTracker(self, number),
                new DiskSpaceGuard(node.machine()),
                new ReplicaDigestCheck(),
                new AtomicLong(),
                new AtomicLong(),
                new ReplicaDamage(),
                onSplit);
    }

    /**
     * Records the log time reported by a node that believes it is the leader.
     *
     * @param millis 0 if its release does not report it
     */
    public void onLeaderTime(PeerId leader, long millis) {
        if (millis != 0 && leader.equals(leadership.leader())) {
            clock.onLeaderTime(millis); // no latency correction, so never ahead of the leader
        }
    }

    /** The group id in JRaft. */
    String name() {
        return name(number);
    }

    static String name(int number) {
        return number == HOME ? "data" : "shard-" + number;
    }

    /** The group's name in log messages. */
    public static String displayName(int number) {
        return number == HOME ? "the cluster" : "shard " + number;
    }
}
