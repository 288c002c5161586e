package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Records each change from three voters to two that a leader starts. The change takes effect as soon as it is in the
 * log, so losing one of the two stalls the group although two of the original three are alive. That is not a bug if the
 * change preceded the failure: no majority of the voters is alive, and Raft must wait.
 */
final class TwoVoterChanges {

    private record Change(int group, List<PeerId> voters) {}

    private final Set<Change> begunWithBoth = new HashSet<>();

    static boolean isOne(List<PeerId> before, List<PeerId> after) {
        return before.size() == 3 && after.size() == 2;
    }

    /** Records that a leader has irrevocably submitted a change to these two voters to JRaft. */
    void begun(SimulatedReplica leader, List<PeerId> voters) {
        leader.node.simulation.log(leader.node, "changes group " + leader.group + " to the two voters " + voters);
        Change change = new Change(leader.group, voters);
        if (voters.stream().allMatch(voter -> leader.node.reach(voter, leader.group) != null)) {
            begunWithBoth.add(change);
        } else {
            begunWithBoth.remove(change);
        }
    }

    /** Whether a group is allowed to stall on one of these voters. */
    boolean excuses(int group, List<PeerId> voters) {
        return begunWithBoth.contains(new Change(group, voters));
    }
}
