package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.machine.Space;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/**
 * What a node has for one group of replicas from its start to its end, however often its {@link Member} is started.
 *
 * @param number of the group: {@link #HOME}, or that of a shard
 * @param root the directory with this node's replica
 * @param self by what name the others in the group know this node
 * @param clock by which the group's keys expire
 * @param snapshots how many were taken to shorten the log
 * @param snapshotBytes received of snapshots
 * @param damage what the disk has returned damaged of the replica or its snapshot; empty if nothing
 * @param divided called when the group has given slots away, on the thread that applies the log
 */
public record GroupContext(
        int number,
        Path root,
        PeerId self,
        NodeContext node,
        LogClock clock,
        Leadership leadership,
        Space space,
        Comparison comparison,
        AtomicLong snapshots,
        AtomicLong snapshotBytes,
        AtomicReference<String> damage,
        Runnable divided) {

    /** The group of all nodes. It has all data, or if there are shards, what the nodes have to know in common. */
    public static final int HOME = 1;

    public static GroupContext of(int number, Path root, PeerId self, NodeContext node, Runnable divided) {
        return new GroupContext(
                number,
                root,
                self,
                node,
                new LogClock(node.machine()::nanos),
                new Leadership(self, number),
                new Space(node.machine()),
                new Comparison(),
                new AtomicLong(),
                new AtomicLong(),
                new AtomicReference<>(""),
                divided);
    }

    /**
     * A node that leads, as far as it knows, has just said what time it is in the log.
     *
     * @param millis 0 if its release does not say it
     */
    public void heard(PeerId leader, long millis) {
        if (millis != 0 && leader.equals(leadership.leader())) {
            clock.heard(millis); // and not ahead of it, however long the answer took
        }
    }

    public void damaged(String what) {
        damage.set("its disk has returned damaged data: " + what);
    }

    /** The name by which the engine knows the group. */
    String name() {
        return name(number);
    }

    static String name(int number) {
        return number == HOME ? "data" : "shard-" + number;
    }

    /** What to call it in the log of the server. */
    public static String title(int number) {
        return number == HOME ? "the cluster" : "shard " + number;
    }
}
