package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogId;
import io.stave.Stave;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.wire.TransferThrottle;
import io.stave.server.replica.KeyEventSource;
import io.stave.server.replica.QuotaShares;
import io.stave.server.replica.Replica;
import io.stave.server.replica.procedures.ProcedureRunner;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** A {@link RaftMember} backed by simulated Raft instead of JRaft, so it needs no threads or files. */
public final class SimulatedMember {

    /** Small enough that some hand-offs are rejected. */
    private static final long MAX_HAND_OFF_BYTES = 500;

    private SimulatedMember() {}

    /** Creates a node context that uses the host's clocks and runs tasks inline. */
    public static NodeContext node(Path root, NodeHost machine) {
        NodeContext node = new NodeContext(
                Runnable::run,
                Runnable::run,
                Runnable::run,
                machine,
                new ClusterClock(machine::millis, machine::nanos),
                new RaftLogStore(root, machine),
                new TransferThrottle(machine::nanos),
                new HandOffTracker(
                        machine::nanos,
                        new HandOffStore(NodeContext.handOffs(root), MAX_HAND_OFF_BYTES, machine::open)),
                new QuotaShares(Map.of()),
                "",
                null,
                new AtomicLong(),
                new FeatureVersions(),
                new ProcedureRunner(),
                new KeyEventSource(),
                new AtomicLong());
        node.featureVersions().agreed(FeatureVersions.LATEST);
        node.handOffs().setSupported(true);
        return node;
    }

    /** Creates the state machine that applies JRaft's entries. */
    public static ReplicaStateMachine machine(GroupContext context, Replica replica, NodeImpl raftNode) {
        context.clock().applied(replica.time());
        return new ReplicaStateMachine(context, replica, raftNode::getLastAppliedLogIndex);
    }

    /** Installs a snapshot in a replica. */
    public static void installSnapshot(ReplicaStateMachine machine, LogId last, Runnable exchange) {
        machine.installSnapshot(last, exchange);
    }

    /** The reason a replica has failed, or an empty string. */
    public static String failure(ReplicaStateMachine machine) {
        return machine.failure();
    }

    /**
     * Creates the member.
     *
     * @param log an empty store, because the simulated Raft node keeps its own entries
     */
    public static RaftMember of(
            GroupContext context, Replica replica, ReplicaStateMachine machine, NodeImpl raftNode, Stave log) {
        return new RaftMember(context, new RaftLog(log, context.number()), replica, machine, raftNode);
    }
}
