package io.stave.server.service;

import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A part of a cluster's data, and where it is.
 *
 * @param slots whose keys it has
 * @param isLed whether the first of the nodes leads it; if not, nobody does as far as is known
 * @param nodes that have a replica, {@code host:port} as in {@link MemberState#node()}; those that vote come first
 * @param voters how many of them do
 */
public record ShardInfo(int number, Slots slots, boolean isLed, List<String> nodes, int voters) {

    /** How many replicas of a shard vote, if there are that many nodes. */
    public static final int REPLICAS = 3;

    /** {@return whether every node has it, as all data is before it is spread} */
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

    /** {@return how many more nodes may be lost, whichever, until some requests wait; negative if some do by now} */
    public static int spare(List<MemberState> members, List<ShardInfo> shards) {
        Set<String> well = members.stream()
                .filter(member -> member.answers() && member.problem().isEmpty())
                .map(MemberState::node)
                .collect(Collectors.toSet());
        int most = shards.stream().allMatch(ShardInfo::isLed) ? Integer.MAX_VALUE : -1;
        return Stream.concat(
                        Stream.of(members.stream()
                                .filter(MemberState::votes)
                                .map(MemberState::node)
                                .toList()),
                        shards.stream().map(shard -> shard.nodes().subList(0, shard.voters())))
                .mapToInt(group -> (int) group.stream().filter(well::contains).count() - group.size() / 2 - 1)
                .reduce(most, Math::min);
    }
}
