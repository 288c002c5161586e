package io.stave.server.service;

import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A shard and the placement of its replicas.
 *
 * @param slots the slots that it owns
 * @param isLed whether the first node is its leader; if not, no leader is known
 * @param nodes the nodes with a replica, voters first, as in {@link MemberState#node()}
 * @param voters the number of voters
 */
public record ShardInfo(int number, Slots slots, boolean isLed, List<String> nodes, int voters) {

    /** The number of voting replicas per shard, given enough nodes. */
    public static final int REPLICAS = 3;

    /** {@return whether this is the initial shard, which every node replicates} */
    public boolean isEverywhere() {
        return number == 1;
    }

    /** {@return the numbers of the shards with fewer working voters than three, or than there are nodes that vote} */
    public static List<Integer> underReplicated(List<MemberState> members, List<ShardInfo> shards) {
        Set<String> working = members.stream()
                .filter(member -> member.answers() && member.participation() == MemberState.Participation.ACTIVE)
                .map(MemberState::node)
                .collect(Collectors.toSet());
        long wanted =
                Math.min(REPLICAS, members.stream().filter(MemberState::votes).count());
        return shards.stream()
                .filter(shard -> !shard.isEverywhere())
                .filter(shard -> shard.nodes().subList(0, shard.voters()).stream()
                                .filter(working::contains)
                                .count()
                        < wanted)
                .map(ShardInfo::number)
                .toList();
    }

    /** {@return a sentence about the under-replicated shards; empty if there are none} */
    public static String describeUnderReplicated(List<MemberState> members, List<ShardInfo> shards) {
        List<Integer> numbers = underReplicated(members, shards);
        return numbers.isEmpty()
                ? ""
                : numbers.size() + " of " + shards.size() + " shards " + (numbers.size() == 1 ? "is" : "are")
                        + " under-replicated: "
                        + numbers.stream().map(String::valueOf).collect(Collectors.joining(", "));
    }

    /** {@return how many more arbitrary nodes can fail before some requests block; negative if some already do} */
    public static int spare(List<MemberState> members, List<ShardInfo> shards) {
        Set<String> well = members.stream()
                .filter(member -> member.answers() && member.problem().isEmpty())
                .map(MemberState::node)
                .collect(Collectors.toSet());
        int max = shards.stream().allMatch(ShardInfo::isLed) ? Integer.MAX_VALUE : -1;
        return Stream.concat(
                        Stream.of(members.stream()
                                .filter(MemberState::votes)
                                .map(MemberState::node)
                                .toList()),
                        shards.stream().map(shard -> shard.nodes().subList(0, shard.voters())))
                .mapToInt(group -> (int) group.stream().filter(well::contains).count() - group.size() / 2 - 1)
                .reduce(max, Math::min);
    }
}
