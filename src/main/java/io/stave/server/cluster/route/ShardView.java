package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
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
 * Who is in which group at one moment, as the nodes have said last: for those who decide about the cluster, and for
 * people.
 */
public final class ShardView {

    private final List<PeerId> voters;
    private final List<PeerId> learners;
    private final Map<Endpoint, List<ShardState>> replicas;
    private final Map<Integer, ShardState> leaders = new HashMap<>();

    /**
     * Creates it.
     *
     * @param voters who votes in the group of all nodes
     * @param learners who only has its data
     * @param replicas what the nodes that answer have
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

    /** What is known now on a node that is in the group of all nodes. */
    public static ShardView of(Member home, Map<Endpoint, List<ShardState>> replicas) {
        return new ShardView(home.voters(), home.learners(), replicas);
    }

    public Map<Endpoint, List<ShardState>> replicas() {
        return replicas;
    }

    public boolean answers(Endpoint node) {
        return replicas.containsKey(node);
    }

    /** How many of those who vote in a group answer; 0 if nobody leads it. */
    int answeringVoters(int number) {
        return (int) group(number).stream()
                .filter(member -> answers(member.getEndpoint()))
                .count();
    }

    public boolean mostAnswer(List<Endpoint> nodes) {
        return nodes.stream().filter(this::answers).count() > nodes.size() / 2;
    }

    /** Who votes in a group; empty if nobody leads it, or it is not known. */
    public List<PeerId> group(int number) {
        ShardState leader = leaders.get(number);
        return number == GroupContext.HOME ? voters : leader == null ? List.of() : leader.members();
    }

    /** Who has its data and does not vote. */
    public List<PeerId> learners(int number) {
        ShardState leader = leaders.get(number);
        return number == GroupContext.HOME ? learners : leader == null ? List.of() : leader.learners();
    }

    /** Both. */
    public List<PeerId> all(int number) {
        return Stream.concat(group(number).stream(), learners(number).stream()).toList();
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
     * Says where a shard is. The map would not do: it is not brought up to date before all replicas are in their
     * places.
     *
     * @param known who leads it, as its replica on this node knows; null if there is none, or it does not know
     */
    ShardInfo describe(Part part, @Nullable PeerId known) {
        ShardState said = leaders.get(part.number());
        PeerId leader = known == null && said != null ? said.name() : known;
        boolean isKnown = !group(part.number()).isEmpty();
        Set<String> nodes = new LinkedHashSet<>();
        if (leader != null) {
            nodes.add(leader.getEndpoint().toString());
        }
        addTo(nodes, isKnown ? group(part.number()) : part.members(), part);
        int voters = nodes.size();
        addTo(nodes, isKnown ? learners(part.number()) : part.learners(), part);
        return new ShardInfo(part.number(), part.slots(), leader != null, List.copyOf(nodes), voters);
    }

    /** Who has lost its replica does not count, though the others may still have to give it up. */
    private void addTo(Set<String> nodes, List<PeerId> members, Part part) {
        members.stream()
                .filter(member -> part.number() == GroupContext.HOME || !isMissing(member, part))
                .forEach(member -> nodes.add(member.getEndpoint().toString()));
    }

    /** Whether the node of a member answers and does not have that replica, or none that can be trusted. */
    public boolean isMissing(PeerId member, Part part) {
        Optional<ShardState> there = replica(member.getEndpoint(), part.number());
        return answers(member.getEndpoint())
                && (there.isEmpty()
                        || there.get().stopped()
                        || !there.get().name().equals(member));
    }

    /**
     * What is left of a group that nobody leads, the replica with the most first. One that follows somebody does not
     * say what it has last: then it is led, though the leader's node may not answer.
     */
    public List<ShardState> left(int number) {
        boolean isLed = leaders.containsKey(number)
                || replicas.values().stream()
                        .flatMap(List::stream)
                        .anyMatch(replica -> replica.number() == number
                                && !replica.stopped()
                                && replica.applied() > 0
                                && replica.last().getIndex() == 0);
        return isLed
                ? List.of()
                : replicas.values().stream()
                        .flatMap(List::stream)
                        .filter(replica -> replica.number() == number
                                && !replica.stopped()
                                && replica.last().getIndex() > 0)
                        .sorted(Comparator.comparing((ShardState replica) -> replica.last())
                                .reversed())
                        .toList();
    }

    /**
     * Whether most of those are lost who vote in a group. One that only does not answer, or is opening its replica, may
     * vote again.
     *
     * @param replica says who votes
     * @param nodes that may answer again
     */
    public boolean isLost(Part part, ShardState replica, Set<Endpoint> nodes) {
        List<PeerId> voters = replica.members();
        long left = voters.stream()
                .filter(member -> answers(member.getEndpoint())
                        ? !isMissing(member, part) || mayBeMade(member, part)
                        : nodes.contains(member.getEndpoint()))
                .count();
        return left <= voters.size() / 2;
    }

    /**
     * Whether a new shard's replica may still have to be made from the data that its node has of the parent. One that
     * is there and not to be trusted never is.
     */
    public boolean mayBeMade(PeerId member, Part part) {
        return replica(member.getEndpoint(), part.number()).isEmpty()
                && (part.parent() == GroupContext.HOME
                        ? all(GroupContext.HOME).contains(member)
                        : replica(member.getEndpoint(), part.parent())
                                .filter(parent -> parent.name().equals(member) && !parent.stopped())
                                .isPresent());
    }
}
