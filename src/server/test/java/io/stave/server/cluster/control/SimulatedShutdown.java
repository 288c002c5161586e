package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.ClusterService;
import io.stave.server.cluster.control.Simulation.Moment;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.route.LeaderService;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The simulated counterpart of {@link ClusterService#close}: transfers leadership of the home group, then of each shard
 * in turn, and exits. The controller keeps running until then. Killing or pausing the node stops the sequence.
 */
final class SimulatedShutdown {

    /** The action by which the process exits. */
    static final String END = "ends";

    /** Per group, as in {@link LeaderService}. */
    private static final int RESIGN_MILLIS = 1_500;

    private static final int PAUSE_MILLIS = 20;

    private final SimulatedNode node;
    private final Simulation simulation;
    private final Runnable whenEnded;

    SimulatedShutdown(SimulatedNode node, Runnable whenEnded) {
        this.node = node;
        this.simulation = node.simulation;
        this.whenEnded = whenEnded;
    }

    void begin() {
        node.isStopping = true;
        resign(node.home, () -> resign(List.copyOf(node.shards.values())));
    }

    private void resign(List<SimulatedReplica> shards) {
        if (shards.isEmpty()) {
            reach(END, false, this::end);
        } else {
            resign(shards.get(0), () -> resign(shards.subList(1, shards.size())));
        }
    }

    /** Rejects new writes, completes pending ones and transfers leadership to another voter. */
    private void resign(SimulatedReplica replica, Runnable then) {
        if (!replica.leads) {
            then.run();
            return;
        }
        replica.hasResigned = true;
        long deadline = simulation.now() + RESIGN_MILLIS;
        Runnable handOver = () -> handOver(replica, deadline, then);
        reach("rejects writes to group " + replica.group, true, () -> await(replica::isDrained, deadline, handOver));
    }

    private void handOver(SimulatedReplica replica, long deadline, Runnable then) {
        String what = "transfers leadership of group " + replica.group;
        reach(what, false, () -> {
            PeerId next = replica.group == GroupContext.HOME ? mostUpToDateReachableVoter() : furthest(replica);
            if (next != null && replica.handOver(next)) {
                reach(what + " to " + next, true, () -> awaitLeader(replica, deadline, then));
            } else {
                then.run();
            }
        });
    }

    private void awaitLeader(SimulatedReplica replica, long deadline, Runnable then) {
        String what = "waits for the leader of group " + replica.group;
        await(replica::knowsLeader, deadline, () -> reach(what, true, () -> node.after(PAUSE_MILLIS, then)));
    }

    /** The home group chooses by the members' latest reports. */
    private @Nullable PeerId mostUpToDateReachableVoter() {
        Map<PeerId, NodeReport> reports = node.peers.reports();
        Set<PeerId> silent = node.peers.silent();
        return node.home.members().voters().stream()
                .filter(voter -> !voter.equals(node.name) && reports.containsKey(voter) && !silent.contains(voter))
                .max(Comparator.comparingLong(
                        voter -> reports.get(voter).state().applied()))
                .orElse(null);
    }

    /** For a shard, JRaft chooses by log position alone, so it may pick a voter that has just failed. */
    private @Nullable PeerId furthest(SimulatedReplica leader) {
        return leader.members().voters().stream()
                .filter(voter -> !voter.equals(leader.name))
                .max(Comparator.comparingLong(voter -> lastIndex(voter, leader.group)))
                .orElse(null);
    }

    private long lastIndex(PeerId voter, int group) {
        SimulatedNode other = simulation.nodes.get(voter.getEndpoint());
        return other.hasData(group, voter) ? other.replica(group).last.index : 0;
    }

    private void end() {
        node.stop();
        whenEnded.run();
        reach(END, true, () -> {});
    }

    private void await(BooleanSupplier isSo, long deadline, Runnable then) {
        if (isSo.getAsBoolean() || simulation.now() >= deadline) {
            then.run();
        } else {
            node.after(PAUSE_MILLIS, () -> await(isSo, deadline, then));
        }
    }

    private void reach(String what, boolean isAfter, Runnable then) {
        Moment moment = new Moment(node, what, isAfter);
        simulation.log("shutdown", moment);
        simulation.interrupter.accept(moment);
        node.whenRunning(then);
    }
}
