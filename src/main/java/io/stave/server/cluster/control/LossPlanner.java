package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.Symptom.Kind;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Does the rest when somebody has had the cluster go on without nodes that were lost, see {@link Recovery}: removes
 * them, and has shards go on that have lost most of those who vote. A shard that was led since then waits for who has
 * voted: they belong to the cluster, and may have what nobody else has.
 */
final class LossPlanner implements Planner {

    /** A shard may have a leader of whom nothing was heard yet. */
    static final int LOOKS = 5;

    @Override
    public @Nullable Step next(ClusterState state) {
        List<PeerId> lost = state.epochs().lost();
        for (PeerId member : state.members()) {
            if (lost.contains(member)) {
                return new NodeStep.Remove(member, " was lost, and belongs to the cluster no more");
            }
        }
        for (Part part : state.map().parts()) {
            int looks = state.looks(new Symptom(Kind.MOST_LOST, part.number()));
            if (looks > 0 && looks % LOOKS == 0) {
                List<PeerId> left = state.groups().left(part.number()).stream()
                        .map(ShardState::name)
                        .toList();
                return new ShardStep.GoOn(part.number(), left.get(0), left.subList(1, left.size()));
            }
        }
        return null;
    }
}
