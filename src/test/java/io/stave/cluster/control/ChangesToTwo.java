package io.stave.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Notes each change from three voters to two that a leader begins. The change counts as soon as it is in the log, so
 * the group stands still without one of the two, though two of the three live. Whether that is anybody's fault depends
 * on what came first, the change or the failure.
 */
final class ChangesToTwo {

    /** Why a group waits for one of two voters. */
    enum Cause {
        /** The voter failed when the engine had the change: no majority of the voters lives, and Raft has to wait. */
        FAILED_AFTERWARDS,

        /**
         * The voter had failed, but did not count as silent yet when the step was planned. This breaks the promise of
         * ten seconds: the leader does not ask the two again before it gives the change to the engine.
         */
        FAILED_UNNOTICED
    }

    /** The time until a node counts as silent, and the write with which a step may begin. */
    private static final int UNNOTICED_MILLIS = SimulatedPeers.SILENT_MILLIS + 2 * SimulatedReplica.TICK_MILLIS;

    private record Change(int group, List<PeerId> voters) {}

    /** Has no entry for a change whose leader must have known that one of the two was gone. */
    private final Map<Change, Cause> causes = new HashMap<>();

    static boolean isOne(List<PeerId> before, List<PeerId> after) {
        return before.size() == 3 && after.size() == 2;
    }

    /** A leader gives the engine a change to these two voters, and cannot take it back. */
    void begun(SimulatedReplica leader, List<PeerId> voters) {
        Simulation simulation = leader.node.simulation;
        long goneMillis = voters.stream()
                .filter(voter -> leader.node.reach(voter, leader.group) == null)
                .mapToLong(voter -> simulation.now() - simulation.nodes.get(voter.getEndpoint()).changed)
                .max()
                .orElse(-1);
        simulation.tell(
                leader.node,
                "changes group " + leader.group + " to the two voters " + voters
                        + (goneMillis < 0 ? "" : ", one of which is gone for " + goneMillis + " ms"));
        Change change = new Change(leader.group, voters);
        if (goneMillis > UNNOTICED_MILLIS) {
            causes.remove(change);
        } else {
            causes.put(change, goneMillis < 0 ? Cause.FAILED_AFTERWARDS : Cause.FAILED_UNNOTICED);
        }
    }

    /** Why a group may wait for one of these voters; null if nothing explains it. */
    @Nullable
    Cause cause(int group, List<PeerId> voters) {
        return causes.get(new Change(group, voters));
    }
}
