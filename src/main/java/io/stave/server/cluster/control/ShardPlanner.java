package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.Symptom.Kind;
import io.stave.server.cluster.group.Forms;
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
 * Divides shards: until there are as many as somebody wants, and those that have too much. All replicas are brought to
 * their places first, by the {@link ReplicaPlanner}.
 */
final class ShardPlanner implements Planner {

    /**
     * So often it is looked whether a new shard has begun. Elections take less: one that still has no leader has lost
     * too many nodes, and holds up the others no more.
     */
    static final int LOOKS_AT_ELECTION = 20;

    /** A shard with more data is divided. */
    static final long MOST_BYTES = 32L << 30;

    /** So is one that is busy for so long, if that can give other nodes something to do. */
    static final int BUSY_LOOKS = 60;

    private final ReplicaPlanner replicas = new ReplicaPlanner();

    @Override
    public @Nullable Step next(ClusterState state) {
        if (!state.map().isDivided()) {
            return null;
        }
        Step begun = goOn(state);
        Step wanted = begun == null ? begin(state) : begun;
        Step placed = wanted == null ? replicas.next(state) : wanted;
        Step next = placed == null ? relieve(state) : placed;
        return next instanceof ShardStep.Wait ? null : next;
    }

    /** Goes on with a division that was begun. */
    private static @Nullable Step goOn(ClusterState state) {
        ShardMap map = state.map();
        ShardView groups = state.groups();
        boolean inherits = state.forms() >= Forms.INHERITANCE;
        for (Part part : map.parts()) {
            if (part.into() != 0 && !groups.group(part.number()).isEmpty()) {
                Slots given = new Slots(part.at(), part.slots().to());
                List<PeerId> voters = groups.group(part.number());
                List<PeerId> learners = groups.learners(part.number());
                // From then on the new one has them, as soon as enough replicas are made.
                return new ShardStep.Both(
                        new ShardStep.Give(part.number(), part.into(), given, voters, learners, inherits),
                        new ShardStep.Save(map.divided(part.number(), voters, learners), ""));
            }
            if (part.parent() != 0 && isMade(part, groups)) {
                return new ShardStep.Both(
                        new ShardStep.Forget(part.parent(), part.number()),
                        new ShardStep.Save(map.with(part.number(), Part::grown), ""));
            }
            int looks = state.looks(new Symptom(Kind.NOT_MADE, part.number()));
            if (looks > 0 && looks % LOOKS_AT_ELECTION == 0) {
                return new ShardStep.Give(
                        part.parent(),
                        part.number(),
                        part.slots(),
                        groups.group(part.parent()),
                        groups.learners(part.parent()),
                        inherits);
            }
        }
        return null;
    }

    /** Whether a new shard has all its replicas. One whose node is down will be made when that is back. */
    private static boolean isMade(Part part, ShardView groups) {
        List<PeerId> group = groups.all(part.number());
        return !group.isEmpty()
                && group.stream().allMatch(member -> groups.replica(member.getEndpoint(), part.number())
                        .filter(replica -> replica.name().equals(member) && replica.applied() > 0)
                        .isPresent());
    }

    /** Begins a division if there are too few shards. */
    private static @Nullable Step begin(ClusterState state) {
        ShardMap map = state.map();
        Part home = Objects.requireNonNull(map.part(GroupContext.HOME));
        if (map.parts().stream().anyMatch(part -> part.into() != 0)) {
            return null; // One after the other.
        }
        if (home.slots().count() > 0) {
            return new ShardStep.Save(
                    map.dividing(home.number(), home.slots().from()),
                    "the data of the cluster moves to a shard of its own");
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
        return new ShardStep.Save(
                map.dividing(part.number(), at),
                "shard " + part.number() + " is divided, its slots from " + at + " on go to shard " + map.next());
    }

    /** Divides a shard that has too much to do, or too much data. */
    private static @Nullable Step relieve(ClusterState state) {
        ShardMap map = state.map();
        boolean few = map.shards().size() < state.voters().size();
        for (Part part : map.shards()) {
            ShardState leader = state.groups().leader(part.number());
            boolean isLarge = leader != null && leader.bytes() > MOST_BYTES;
            boolean isBusy = few && state.looks(new Symptom(Kind.BUSY, part.number())) >= BUSY_LOOKS;
            if (part.slots().count() > 1 && (isLarge || isBusy)) {
                return halve(map, part);
            }
        }
        return null;
    }
}
