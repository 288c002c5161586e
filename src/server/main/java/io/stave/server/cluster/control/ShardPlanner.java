package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.ShardCondition.Kind;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.service.Slots;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to split shards: first until the cluster has the number that the operator requested, then whenever a
 * shard is too large or too busy. Splits for size or load wait until {@link ReplicaPlanner} has placed all replicas.
 */
final class ShardPlanner implements Planner {

    /**
     * How long to wait for a shard to elect a leader. Elections take less, so a shard that still has none has lost too
     * many nodes, and no longer blocks the others.
     */
    static final int ELECTION_TICKS = 20;

    /** A larger shard is split. */
    static final long MAX_SHARD_BYTES = 32L << 30;

    /** A shard that is busy for this long is split, provided that there are fewer shards than voters. */
    static final int BUSY_TICKS = 60;

    private final ReplicaPlanner replicas = new ReplicaPlanner();

    @Override
    public @Nullable Step next(ClusterState state) {
        if (!state.map().isSharded()) {
            return null;
        }
        Step begun = continueSplit(state);
        Step wanted = begun == null ? beginSplit(state) : begun;
        Step placed = wanted == null ? replicas.next(state) : wanted;
        Step next = placed == null ? splitOverloaded(state) : placed;
        return next instanceof ShardStep.Wait ? null : next;
    }

    /** Continues a split in progress. */
    private static @Nullable Step continueSplit(ClusterState state) {
        ShardMap map = state.map();
        ShardView groups = state.groups();
        boolean inherits = state.featureVersion() >= FeatureVersions.INHERITANCE;
        for (Part part : map.parts()) {
            if (part.into() != 0 && !groups.voters(part.number()).isEmpty()) {
                Slots given = new Slots(part.at(), part.slots().to());
                List<PeerId> voters = groups.voters(part.number());
                List<PeerId> learners = groups.learners(part.number());
                // From then on the new shard owns the slots, and serves them once enough replicas exist.
                return new ShardStep.Sequence(
                        new ShardStep.Split(part.number(), part.into(), given, voters, learners, inherits),
                        new ShardStep.SaveMap(map.finishSplit(part.number(), voters, learners), ""));
            }
            if (part.parent() != 0 && isCreated(part, groups)) {
                return new ShardStep.Sequence(
                        new ShardStep.ForgetChild(part.parent(), part.number()),
                        new ShardStep.SaveMap(map.with(part.number(), Part::withoutParent), ""));
            }
            int ticks = state.ticks(new ShardCondition(Kind.NOT_CREATED, part.number()));
            if (ticks > 0 && ticks % ELECTION_TICKS == 0) {
                return new ShardStep.Split(
                        part.parent(),
                        part.number(),
                        part.slots(),
                        groups.voters(part.parent()),
                        groups.learners(part.parent()),
                        inherits);
            }
        }
        return null;
    }

    /** Whether a new shard has all its replicas. A node that is down creates its replica when it returns. */
    private static boolean isCreated(Part part, ShardView groups) {
        List<PeerId> group = groups.all(part.number());
        return !group.isEmpty()
                && group.stream()
                        .allMatch(member -> groups.replica(member.getEndpoint(), part.number())
                                .filter(replica -> replica.name().equals(member) && replica.applied() > 0)
                                .isPresent());
    }

    /** Starts a split if there are too few shards. */
    private static @Nullable Step beginSplit(ClusterState state) {
        ShardMap map = state.map();
        Part home = Objects.requireNonNull(map.part(GroupContext.HOME));
        if (map.parts().stream().anyMatch(part -> part.into() != 0)) {
            return null; // One split at a time.
        }
        if (home.slots().count() > 0) {
            return new ShardStep.SaveMap(
                    map.beginSplit(home.number(), home.slots().from()),
                    "sharding the cluster: moving all data into the first shard");
        }
        if (map.shards().size() >= map.wanted()) {
            return null;
        }
        Part largest = map.shards().stream()
                .max(Comparator.comparingInt(part -> part.slots().count()))
                .orElseThrow();
        return largest.slots().count() > 1 ? halve(map, largest) : new ShardStep.Wait();
    }

    private static Step halve(ShardMap map, Part part) {
        int at = part.slots().from() + part.slots().count() / 2;
        return new ShardStep.SaveMap(
                map.beginSplit(part.number(), at),
                "shard " + part.number() + " is being split; its slots from " + at + " on move to shard " + map.next());
    }

    /** Splits a shard that is too large or too busy. */
    private static @Nullable Step splitOverloaded(ClusterState state) {
        ShardMap map = state.map();
        boolean few = map.shards().size() < state.voters().size();
        for (Part part : map.shards()) {
            ShardState leader = state.groups().leader(part.number());
            boolean isLarge = leader != null && leader.bytes() > MAX_SHARD_BYTES;
            boolean isBusy = few && state.ticks(new ShardCondition(Kind.BUSY, part.number())) >= BUSY_TICKS;
            if (part.slots().count() > 1 && (isLarge || isBusy)) {
                return halve(map, part);
            }
        }
        return null;
    }
}
