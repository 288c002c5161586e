package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.ShardCondition.Kind;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Completes a forced {@link QuorumRecovery}: removes the lost nodes, and reconfigures the shards that lost their
 * quorum. A shard that has had a leader since the recovery waits for its voters instead, because they are still members
 * and may hold writes that no other node has.
 */
final class RecoveryPlanner implements Planner {

    /** A shard may have a leader that has not been reported yet. */
    static final int CONFIRM_TICKS = 5;

    @Override
    public @Nullable Step next(ClusterState state) {
        List<PeerId> lost = state.epochs().lost();
        for (PeerId member : state.members()) {
            if (lost.contains(member)) {
                return new NodeStep.Remove(member, " was lost and is removed from the cluster");
            }
        }
        for (Part part : state.map().parts()) {
            int ticks = state.ticks(new ShardCondition(Kind.QUORUM_LOST, part.number()));
            if (ticks > 0 && ticks % CONFIRM_TICKS == 0) {
                List<PeerId> left = state.groups().survivors(part.number()).stream()
                        .map(ShardState::name)
                        .toList();
                return new ShardStep.ForceSingleVoter(part.number(), left.get(0), left.subList(1, left.size()));
            }
        }
        return null;
    }
}
