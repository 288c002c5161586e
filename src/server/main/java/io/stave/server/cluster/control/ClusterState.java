package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardView;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The leader's point-in-time view of the cluster, and a {@link Planner}'s only input.
 *
 * @param self this node
 * @param region this node's region; empty if not set
 * @param groups the membership of each group, and the replicas of the responding nodes
 * @param reports the latest report of each member that has sent one
 * @param silent the members that do not respond
 * @param ready the members that had all acknowledged writes at their last probe
 * @param joining the nodes that ask to join
 * @param regions the region of each node, and the primary region
 * @param epochs the history of forced recoveries from quorum loss
 * @param featureVersion the stored feature version
 * @param map the stored shard map
 * @param conditionTicks for how many one-second ticks each {@link ShardCondition} has persisted
 */
record ClusterState(
        PeerId self,
        String region,
        ShardView groups,
        Map<PeerId, NodeReport> reports,
        Set<PeerId> silent,
        Set<PeerId> ready,
        Map<PeerId, Joining> joining,
        Regions regions,
        Epochs epochs,
        int featureVersion,
        ShardMap map,
        Map<ShardCondition, Integer> conditionTicks) {

    /**
     * A node's request to join.
     *
     * @param region its region; empty if not set
     * @param replaced the member to remove once this node has caught up; null if none
     * @param featureVersion the highest feature version that it supports
     */
    record Joining(String region, @Nullable PeerId replaced, int featureVersion) {}

    /** The voters of the home group. */
    List<PeerId> voters() {
        return groups.voters(GroupContext.HOME);
    }

    /** All nodes in the cluster. */
    List<PeerId> members() {
        return groups.all(GroupContext.HOME);
    }

    /** Whether a joining node is a member, has caught up, and has displaced any member it replaces. */
    boolean hasJoined(PeerId node) {
        Joining request = joining.get(node);
        PeerId replaced = request == null ? null : request.replaced();
        return members().contains(node)
                && ready.contains(node)
                && (replaced == null || !members().contains(replaced));
    }

    /** For how many ticks a condition has held; 0 if it does not. */
    int ticks(ShardCondition condition) {
        return conditionTicks.getOrDefault(condition, 0);
    }

    /** Those of the given members that do not respond. */
    List<PeerId> silent(Collection<PeerId> some) {
        return some.stream().filter(silent::contains).toList();
    }

    /** Whether the voters would still have a responding quorum without this member. */
    boolean canSpare(PeerId member) {
        List<PeerId> others = votersWithout(member);
        return others.size() == voters().size() || majorityResponds(others);
    }

    List<PeerId> votersWithout(PeerId member) {
        return voters().stream().filter(one -> !one.equals(member)).toList();
    }

    boolean majorityResponds(Collection<PeerId> some) {
        return some.size() - silent(some).size() > some.size() / 2;
    }
}
