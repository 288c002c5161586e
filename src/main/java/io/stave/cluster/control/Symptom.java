package io.stave.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.cluster.group.GroupContext;
import io.stave.cluster.group.GroupEpoch;
import io.stave.cluster.node.Epochs;
import io.stave.cluster.route.ShardMap;
import io.stave.cluster.route.ShardMap.Part;
import io.stave.cluster.route.ShardState;
import io.stave.cluster.route.ShardView;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Something of a shard that counts only when it lasts, for what nodes have said may be some seconds old.
 *
 * @param replica null if it is about the whole shard
 */
record Symptom(Kind kind, int shard, @Nullable PeerId replica) {

    /** What is so. */
    enum Kind {
        /** A shard counts on a replica that its node does not have, or none that can be trusted. */
        REPLICA_MISSING,
        /** A node has a replica that is in its group no more. */
        REPLICA_LEFT,
        /** Nobody leads a shard. */
        NOT_LED,
        /** No node knows yet that it is to have a replica of a new shard. */
        NOT_MADE,
        /** A shard has many writes. */
        BUSY,
        /** A shard has lost most of those who vote, and nobody has led it since the cluster goes on without nodes. */
        MOST_LOST
    }

    /** With more writes a second a shard is busy. */
    static final long MOST_WRITES = 5_000;

    Symptom(Kind kind, int shard) {
        this(kind, shard, null);
    }

    /**
     * Counts for how many looks each has lasted.
     *
     * @param before the same at the last look
     * @param earlier who was in which group at that time
     */
    static Map<Symptom, Integer> count(
            ShardMap map, ShardView groups, Epochs epochs, Map<Symptom, Integer> before, ShardView earlier) {
        Map<Symptom, Integer> lasting = new LinkedHashMap<>(); // The same state leads to the same step in any JVM.
        for (Part part : map.parts()) {
            if (part.number() != GroupContext.HOME) {
                List<Symptom> found = of(part, groups, earlier);
                if (isLost(part, groups, epochs)) {
                    found.add(new Symptom(Kind.MOST_LOST, part.number()));
                }
                found.forEach(symptom -> lasting.put(symptom, 1 + before.getOrDefault(symptom, 0)));
            }
        }
        return lasting;
    }

    private static List<Symptom> of(Part part, ShardView groups, ShardView earlier) {
        int number = part.number();
        List<Symptom> found = new ArrayList<>();
        List<PeerId> group = groups.all(number);
        for (PeerId member : group) {
            if (groups.isMissing(member, part)) {
                found.add(new Symptom(Kind.REPLICA_MISSING, number, member));
            }
        }
        ShardState leader = groups.leader(number);
        if (leader == null) {
            found.add(new Symptom(Kind.NOT_LED, number));
            if (part.parent() != 0 && !groups.group(part.parent()).isEmpty()) {
                found.add(new Symptom(Kind.NOT_MADE, number));
            }
            return found;
        }
        groups.replicas().values().stream()
                .flatMap(List::stream)
                .filter(replica -> replica.number() == number && !group.contains(replica.name()))
                .forEach(replica -> found.add(new Symptom(Kind.REPLICA_LEFT, number, replica.name())));
        ShardState before = earlier.leader(number);
        if (before != null && leader.applied() - before.applied() > MOST_WRITES) {
            found.add(new Symptom(Kind.BUSY, number));
        }
        return found;
    }

    private static boolean isLost(Part part, ShardView groups, Epochs epochs) {
        List<ShardState> left = groups.left(part.number());
        if (left.isEmpty() || GroupEpoch.isOf(epochs.number(), left.get(0).last())) {
            return false;
        }
        List<PeerId> lost = epochs.lost();
        Set<Endpoint> nodes = groups.all(GroupContext.HOME).stream()
                .filter(node -> !lost.contains(node))
                .map(PeerId::getEndpoint)
                .collect(Collectors.toSet());
        return groups.isLost(part, left.get(0), nodes);
    }
}
