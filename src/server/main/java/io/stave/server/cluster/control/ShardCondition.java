package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupEpoch;
import io.stave.server.cluster.members.CatchUpTracker;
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
 * A state of a shard or replica that may require action, such as a missing leader, a stalled replica or a high write
 * rate. Planners act on it only once it has persisted, because the nodes' reports may be a few seconds old.
 *
 * @param replica null if it concerns the whole shard
 */
record ShardCondition(Kind kind, int shard, @Nullable PeerId replica) {

    enum Kind {
        /** A member's node has no such replica, or none that can be trusted. */
        REPLICA_MISSING,
        /** A node has a replica that is no longer in its group. */
        REPLICA_ORPHANED,
        /** A learner lacks entries that its leader had some seconds ago. */
        REPLICA_BEHIND,
        /** A replica is behind and makes no progress, see {@link CatchUpTracker}. */
        REPLICA_STALLED,
        /** A replica on this node was stuck recently, so the node gets no new ones. Its shard is 0. */
        NODE_AVOIDED,
        /** The shard has no leader. */
        NO_LEADER,
        /** No node appears to have created a new shard's replica yet. */
        NOT_CREATED,
        /** The shard has a high write rate. */
        BUSY,
        /** The shard has lost its quorum and has had no leader since the last recovery. */
        QUORUM_LOST
    }

    static final long BUSY_WRITES_PER_SECOND = 5_000;

    /** For this many ticks, a node gets no new replicas after one was stuck there. */
    static final int AVOIDED_TICKS = 600;

    /** A voter has the data already, so it gets this many times the timeout of a learner. */
    private static final int VOTER_TIMEOUTS = 4;

    ShardCondition(Kind kind, int shard) {
        this(kind, shard, null);
    }

    static ShardCondition avoided(Endpoint node) {
        return new ShardCondition(Kind.NODE_AVOIDED, 0, new PeerId(node, 0));
    }

    /** Whether a replica has stalled for so long that another node should take its place. */
    static boolean isStuck(Map<ShardCondition, Integer> conditionTicks, ShardView groups, int shard, PeerId member) {
        int ticks = conditionTicks.getOrDefault(new ShardCondition(Kind.REPLICA_STALLED, shard, member), 0);
        long timeouts = groups.voters(shard).contains(member) ? VOTER_TIMEOUTS : 1;
        return ticks >= timeouts * CatchUpTracker.TIMEOUT_SECONDS + CatchUpTracker.loadSeconds(groups, shard, member);
    }

    /**
     * Counts for how many ticks each condition has held.
     *
     * @param before the counts at the previous tick
     * @param earlier the view at the previous tick
     * @param catchUp must have observed the current view
     */
    static Map<ShardCondition, Integer> count(
            ShardMap map,
            ShardView groups,
            Epochs epochs,
            Map<ShardCondition, Integer> before,
            ShardView earlier,
            CatchUpTracker catchUp) {
        Map<ShardCondition, Integer> conditionTicks =
                new LinkedHashMap<>(); // Ordered, so that the same state yields the same step in any JVM.
        for (Part part : map.parts()) {
            if (part.number() != GroupContext.HOME) {
                List<ShardCondition> found = of(part, groups, earlier);
                found.addAll(ofProgress(part.number(), groups, catchUp));
                if (hasLostQuorum(part, groups, epochs)) {
                    found.add(new ShardCondition(Kind.QUORUM_LOST, part.number()));
                }
                found.forEach(condition -> conditionTicks.put(condition, 1 + before.getOrDefault(condition, 0)));
            }
        }
        before.forEach((condition, ticks) -> {
            if (condition.kind() == Kind.NODE_AVOIDED && ticks < AVOIDED_TICKS) {
                conditionTicks.put(condition, ticks + 1);
            }
        });
        for (Part part : map.shards()) {
            groups.all(part.number()).stream()
                    // A node that is down gets no replicas anyway, and need not be avoided once it returns.
                    .filter(member -> groups.responds(member.getEndpoint()))
                    .filter(member -> isStuck(conditionTicks, groups, part.number(), member))
                    .forEach(member -> conditionTicks.put(avoided(member.getEndpoint()), 1));
        }
        return conditionTicks;
    }

    private static List<ShardCondition> ofProgress(int number, ShardView groups, CatchUpTracker catchUp) {
        List<ShardCondition> found = new ArrayList<>();
        for (PeerId member : groups.all(number)) {
            boolean isLearner = groups.learners(number).contains(member);
            if (isLearner && catchUp.isBehind(number, member)) {
                found.add(new ShardCondition(Kind.REPLICA_BEHIND, number, member));
            }
            // A voter whose node is down, or whose store is being reopened, keeps its place.
            boolean isRunning = groups.replica(member.getEndpoint(), number)
                    .filter(replica -> replica.problem().isEmpty())
                    .isPresent();
            if ((isLearner || isRunning) && catchUp.isStalled(number, member)) {
                found.add(new ShardCondition(Kind.REPLICA_STALLED, number, member));
            }
        }
        return found;
    }

    private static List<ShardCondition> of(Part part, ShardView groups, ShardView earlier) {
        int number = part.number();
        List<ShardCondition> found = new ArrayList<>();
        List<PeerId> group = groups.all(number);
        for (PeerId member : group) {
            if (groups.isMissing(member, part)) {
                found.add(new ShardCondition(Kind.REPLICA_MISSING, number, member));
            }
        }
        ShardState leader = groups.leader(number);
        if (leader == null) {
            found.add(new ShardCondition(Kind.NO_LEADER, number));
            if (part.parent() != 0 && !groups.voters(part.parent()).isEmpty()) {
                found.add(new ShardCondition(Kind.NOT_CREATED, number));
            }
            return found;
        }
        groups.replicas().values().stream()
                .flatMap(List::stream)
                .filter(replica -> replica.number() == number && !group.contains(replica.name()))
                .forEach(replica -> found.add(new ShardCondition(Kind.REPLICA_ORPHANED, number, replica.name())));
        ShardState before = earlier.leader(number);
        if (before != null && leader.applied() - before.applied() > BUSY_WRITES_PER_SECOND) {
            found.add(new ShardCondition(Kind.BUSY, number));
        }
        return found;
    }

    private static boolean hasLostQuorum(Part part, ShardView groups, Epochs epochs) {
        List<ShardState> left = groups.survivors(part.number());
        if (left.isEmpty()
                || GroupEpoch.isInOrAfter(epochs.number(), left.get(0).last())) {
            return false;
        }
        List<PeerId> lost = epochs.lost();
        Set<Endpoint> nodes = groups.all(GroupContext.HOME).stream()
                .filter(node -> !lost.contains(node))
                .map(PeerId::getEndpoint)
                .collect(Collectors.toSet());
        return groups.hasLostQuorum(part, left.get(0), nodes);
    }
}
