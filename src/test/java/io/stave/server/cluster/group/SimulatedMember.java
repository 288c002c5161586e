package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogId;
import io.stave.Stave;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.wire.TransferPace;
import io.stave.server.replica.KeyWatch;
import io.stave.server.replica.Replica;
import io.stave.server.replica.procedures.Procedures;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** A {@link Member} on an engine that a simulation drives, in the place of the one that has threads and files. */
public final class SimulatedMember {

    /** So few writes of a lone node have space that some are refused. */
    private static final long MOST_BYTES = 500;

    private SimulatedMember() {}

    /** What all groups share on a node whose clocks are those of its machine, and whose work is done at once. */
    public static NodeContext node(Path root, Machine machine) {
        NodeContext node = new NodeContext(
                Runnable::run,
                Runnable::run,
                machine,
                new ClusterClock(machine::millis, machine::nanos),
                new LogStore(root, machine),
                new TransferPace(machine::nanos),
                new HandOffWatch(
                        machine::nanos, new HandOffStore(NodeContext.handOffs(root), MOST_BYTES, machine::open)),
                Map.of(),
                "",
                new AtomicLong(),
                new Forms(),
                new Procedures(),
                new KeyWatch());
        node.forms().agreed(Forms.LATEST);
        node.handOffs().known(true);
        return node;
    }

    /** What applies the entries that the engine brings. */
    public static ReplicaMachine machine(GroupContext context, Replica replica, NodeImpl engine) {
        context.clock().applied(replica.time());
        return new ReplicaMachine(context, replica, engine::getLastAppliedLogIndex);
    }

    /** Has a replica go on from a snapshot. */
    public static void takeOver(ReplicaMachine machine, LogId last, Runnable exchange) {
        machine.takeOver(last, exchange);
    }

    /** Why a replica cannot go on; empty if it can. */
    public static String failure(ReplicaMachine machine) {
        return machine.failure();
    }

    /**
     * The member itself.
     *
     * @param log has nothing in it, for the engine keeps its entries itself
     */
    public static Member of(GroupContext context, Replica replica, ReplicaMachine machine, NodeImpl engine, Stave log) {
        return new Member(context, new RaftLog(log, context.number()), replica, machine, engine);
    }
}
