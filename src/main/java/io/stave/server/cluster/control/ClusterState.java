package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.Report;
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
 * What the node that leads the cluster knows at one moment: all that a {@link Planner} goes by.
 *
 * @param self this node
 * @param region where it is; empty if nobody has said
 * @param groups who is in which group, and what the nodes that answer have
 * @param reports what the members have said of themselves last; nothing of those that have not said anything yet
 * @param silent the members that do not answer
 * @param ready those of them that had all that was acknowledged when they were asked last
 * @param joining the nodes that ask to be taken in
 * @param regions where the members are, as it is noted
 * @param epochs how the cluster has gone on without nodes that were lost
 * @param forms up to which all nodes can read them, as it is noted
 * @param map which shards there are to be
 * @param lasting for how many looks, one a second, something has been so
 */
record ClusterState(
        PeerId self,
        String region,
        ShardView groups,
        Map<PeerId, Report> reports,
        Set<PeerId> silent,
        Set<PeerId> ready,
        Map<PeerId, Joining> joining,
        Regions regions,
        Epochs epochs,
        int forms,
        ShardMap map,
        Map<Symptom, Integer> lasting) {

    /**
     * What a node wants that asks to be taken in.
     *
     * @param region where it is; empty if nobody has said
     * @param replaced a member that is to leave when this one has the data; null if there is none
     * @param forms up to which it can read them
     */
    record Joining(String region, @Nullable PeerId replaced, int forms) {}

    /** Who votes in the group of all nodes. */
    List<PeerId> voters() {
        return groups.group(GroupContext.HOME);
    }

    /** All nodes of the cluster. */
    List<PeerId> members() {
        return groups.all(GroupContext.HOME);
    }

    /** Whether a node has been taken in that has asked for it, and has all data. */
    boolean isIn(PeerId node) {
        Joining wish = joining.get(node);
        PeerId replaced = wish == null ? null : wish.replaced();
        return members().contains(node)
                && ready.contains(node)
                && (replaced == null || !members().contains(replaced));
    }

    /** For how many looks something has been so; 0 if it is not. */
    int looks(Symptom symptom) {
        return lasting.getOrDefault(symptom, 0);
    }

    /** Those of some members that do not answer. */
    List<PeerId> silent(Collection<PeerId> some) {
        return some.stream().filter(silent::contains).toList();
    }

    /** Whether those who vote can go on without one of them. */
    boolean canSpare(PeerId member) {
        List<PeerId> others = without(member);
        return others.size() == voters().size() || mostAnswer(others);
    }

    /** Who votes beside one of them. */
    List<PeerId> without(PeerId member) {
        return voters().stream().filter(one -> !one.equals(member)).toList();
    }

    boolean mostAnswer(Collection<PeerId> some) {
        return some.size() - silent(some).size() > some.size() / 2;
    }
}
