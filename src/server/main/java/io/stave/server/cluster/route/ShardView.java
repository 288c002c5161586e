package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.ShardInfo;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time view of every group's membership, built from the nodes' latest reports. Used by the controller and
 * for status output.
 */
public final class ShardView {

    private final List<PeerId> voters;
    private final List<PeerId> learners;
    private final Map<Endpoint, List<ShardState>> replicas;
    private final Map<Integer, ShardState> leaders = new HashMap<>();

    /**
     * Creates a view.
     *
     * @param voters the home group's voters
     * @param learners the home group's learners
     * @param replicas the replicas of each responding node
     */
    public ShardView(List<PeerId> voters, List<PeerId> learners, Map<Endpoint, List<ShardState>> replicas) {
        this.voters = voters;
        this.learners = learners;
        this.replicas = replicas;
        replicas.values().stream()
                .flatMap(List::stream)
                .filter(ShardState::leads)
                .forEach(leader -> {
                    ShardState other = leaders.get(leader.number());
                    if (other == null || leader.term() > other.term()) {
                        leaders.put(leader.number(), leader);
                    }
                });
    }

    /** The current view of a home group member. */
    public static ShardView of(RaftMember home, Map<Endpoint, List<ShardState>> replicas) {
        return new ShardView(home.voters(), home.learners(), replicas);
    }

    public Map<Endpoint, List<ShardState>> replicas() {
        return replicas;
    }

    public boolean responds(Endpoint node) {
        return replicas.containsKey(node);
    }

    /** How many of a group's voters respond; 0 if it has no leader. */
    int respondingVoters(int number) {
        return (int) voters(number).stream()
                .filter(member -> responds(member.getEndpoint()))
                .count();
    }

    public boolean majorityResponds(List<Endpoint> nodes) {
        return nodes.stream().filter(this::responds).count() > nodes.size() / 2;
    }

    /** A group's voters; empty if no leader is known. */
    public List<PeerId> voters(int number) {
        ShardState leader = leaders.get(number);
        return number == GroupContext.HOME ? voters : leader == null ? List.of() : leader.members();
    }

    /** A group's learners; empty if no leader is known. */
    public List<PeerId> learners(int number) {
        ShardState leader = leaders.get(number);
        return number == GroupContext.HOME ? learners : leader == null ? List.of() : leader.learners();
    }

    /** A group's voters and learners. */
    public List<PeerId> all(int number) {
        return Stream.concat(voters(number).stream(), learners(number).stream()).toList();
    }

    public @Nullable ShardState leader(int number) {
        return leaders.get(number);
    }

    public Optional<ShardState> replica(Endpoint node, int number) {
        return replicas.getOrDefault(node, List.of()).stream()
                .filter(replica -> replica.number() == number)
                .findFirst();
    }

    /**
     * Describes a shard's placement. The shard map is not enough, since it is updated only once all replicas are in
     * place.
     *
     * @param known the leader according to the local replica; null if there is none or it does not know
     */
    ShardInfo describe(Part part, @Nullable PeerId known) {
        ShardState report = leaders.get(part.number());
        PeerId leader = known == null && report != null ? report.name() : known;
        boolean isKnown = !voters(part.number()).isEmpty();
        Set<String> nodes = new LinkedHashSet<>();
        if (leader != null) {
            nodes.add(leader.getEndpoint().toString());
        }
        addTo(nodes, isKnown ? voters(part.number()) : part.members(), part);
        int voters = nodes.size();
        addTo(nodes, isKnown ? learners(part.number()) : part.learners(), part);
        return new ShardInfo(part.number(), part.slots(), leader != null, List.copyOf(nodes), voters);
    }

    /** Skips members that have lost their replica, even if the group has not removed them yet. */
    private void addTo(Set<String> nodes, List<PeerId> members, Part part) {
        members.stream()
                .filter(member -> part.number() == GroupContext.HOME || !isMissing(member, part))
                .forEach(member -> nodes.add(member.getEndpoint().toString()));
    }

    /** Whether a member's node responds but has no such replica, or none that can be trusted. */
    public boolean isMissing(PeerId member, Part part) {
        Optional<ShardState> there = replica(member.getEndpoint(), part.number());
        return responds(member.getEndpoint())
                && (there.isEmpty()
                        || there.get().stopped()
                        || !there.get().name().equals(member));
    }

    /**
     * The surviving replicas of a leaderless group, most up to date first. A replica that has a leader reports no last
     * entry, so the group then counts as led even if the leader's node does not respond.
     */
    public List<ShardState> survivors(int number) {
        boolean isLed = leaders.containsKey(number)
                || replicas.values().stream()
                        .flatMap(List::stream)
                        .anyMatch(replica -> replica.number() == number
                                && !replica.stopped()
                                && replica.applied() > 0
                                && replica.last().index() == 0);
        return isLed
                ? List.of()
                : replicas.values().stream()
                        .flatMap(List::stream)
                        .filter(replica -> replica.number() == number
                                && !replica.stopped()
                                && replica.last().index() > 0)
                        .sorted(Comparator.comparing((ShardState replica) -> replica.last())
                                .reversed())
                        .toList();
    }

    /**
     * Whether a group has permanently lost its quorum. A voter that is merely unresponsive or still opening may return.
     *
     * @param replica supplies the group's configuration
     * @param nodes the nodes that may respond again
     */
    public boolean hasLostQuorum(Part part, ShardState replica, Set<Endpoint> nodes) {
        List<PeerId> voters = replica.members();
        long left = voters.stream()
                .filter(member -> responds(member.getEndpoint())
                        ? !isMissing(member, part) || canBeCreatedFromParent(member, part)
                        : nodes.contains(member.getEndpoint()))
                .count();
        return left <= voters.size() / 2;
    }

    /**
     * Whether a new shard's replica can still be created from its node's copy of the parent. An existing but untrusted
     * replica never is.
     */
    public boolean canBeCreatedFromParent(PeerId member, Part part) {
        return replica(member.getEndpoint(), part.number()).isEmpty()
                && (part.parent() == GroupContext.HOME
                        ? all(GroupContext.HOME).contains(member)
                        : replica(member.getEndpoint(), part.parent())
                                .filter(parent -> parent.name().equals(member) && !parent.stopped())
                                .isPresent());
    }
}
