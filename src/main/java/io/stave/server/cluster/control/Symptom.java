package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupEpoch;
import io.stave.server.cluster.members.CatchUp;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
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
        /** A learner lacks entries that its leader had some seconds ago. */
        REPLICA_BEHIND,
        /** A replica is behind and makes no progress, see {@link CatchUp}. */
        REPLICA_STALLED,
        /** A replica on this node was stuck recently, so the node gets no new ones. Its shard is 0. */
        NODE_AVOIDED,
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

    /** For this many looks a node gets no replicas after one was stuck there. */
    static final int AVOIDED_LOOKS = 600;

    /** A voter has the data already, so it gets this many times the timeout of a learner. */
    private static final int VOTER_TIMEOUTS = 4;

    Symptom(Kind kind, int shard) {
        this(kind, shard, null);
    }

    static Symptom avoided(Endpoint node) {
        return new Symptom(Kind.NODE_AVOIDED, 0, new PeerId(node, 0));
    }

    /** Whether a replica has stalled for so long that another node should take its place. */
    static boolean isStuck(Map<Symptom, Integer> lasting, ShardView groups, int shard, PeerId member) {
        int looks = lasting.getOrDefault(new Symptom(Kind.REPLICA_STALLED, shard, member), 0);
        long timeouts = groups.group(shard).contains(member) ? VOTER_TIMEOUTS : 1;
        return looks >= timeouts * CatchUp.TIMEOUT_SECONDS + CatchUp.loadSeconds(groups, shard, member);
    }

    /**
     * Counts for how many looks each has lasted.
     *
     * @param before the same at the last look
     * @param earlier who was in which group at that time
     * @param catchUp has observed the present view
     */
    static Map<Symptom, Integer> count(
            ShardMap map,
            ShardView groups,
            Epochs epochs,
            Map<Symptom, Integer> before,
            ShardView earlier,
            CatchUp catchUp) {
        Map<Symptom, Integer> lasting = new LinkedHashMap<>(); // The same state leads to the same step in any JVM.
        for (Part part : map.parts()) {
            if (part.number() != GroupContext.HOME) {
                List<Symptom> found = of(part, groups, earlier);
                found.addAll(ofProgress(part.number(), groups, catchUp));
                if (isLost(part, groups, epochs)) {
                    found.add(new Symptom(Kind.MOST_LOST, part.number()));
                }
                found.forEach(symptom -> lasting.put(symptom, 1 + before.getOrDefault(symptom, 0)));
            }
        }
        before.forEach((symptom, looks) -> {
            if (symptom.kind() == Kind.NODE_AVOIDED && looks < AVOIDED_LOOKS) {
                lasting.put(symptom, looks + 1);
            }
        });
        for (Part part : map.shards()) {
            groups.all(part.number()).stream()
                    // A node that is down gets no replicas anyway, and is welcome when it is back.
                    .filter(member -> groups.answers(member.getEndpoint()))
                    .filter(member -> isStuck(lasting, groups, part.number(), member))
                    .forEach(member -> lasting.put(avoided(member.getEndpoint()), 1));
        }
        return lasting;
    }

    private static List<Symptom> ofProgress(int number, ShardView groups, CatchUp catchUp) {
        List<Symptom> found = new ArrayList<>();
        for (PeerId member : groups.all(number)) {
            boolean isLearner = groups.learners(number).contains(member);
            if (isLearner && catchUp.isBehind(number, member)) {
                found.add(new Symptom(Kind.REPLICA_BEHIND, number, member));
            }
            // A voter whose node is down, or whose store is being reopened, keeps its place.
            boolean isRunning = groups.replica(member.getEndpoint(), number)
                    .filter(replica -> replica.problem().isEmpty())
                    .isPresent();
            if ((isLearner || isRunning) && catchUp.isStalled(number, member)) {
                found.add(new Symptom(Kind.REPLICA_STALLED, number, member));
            }
        }
        return found;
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
