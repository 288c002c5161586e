package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.Comparison;
import io.stave.server.cluster.group.Comparison.Result;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.machine.Space;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Supervisor;
import io.stave.server.service.MemberState.Data;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Looks after a group that this node has a replica of, by what the others in it have said: whose disk is full, who
 * needs a snapshot, and whose data is wrong. For the thread that asks them.
 */
final class GroupWatch {

    /** A leader without space has another node lead after so long, if that has some: all may run short together. */
    private static final int SECONDS_SHORT = 3;

    /**
     * What is known of another member.
     *
     * @param isLost whether its node is down, or cannot be reached
     * @param isWell whether it answers and takes part
     * @param ahead how many entries it has that this node does not have; negative if it is behind
     */
    record Other(
            boolean answers,
            boolean isLost,
            boolean isWell,
            boolean leads,
            boolean isShortOfSpace,
            long applied,
            long ahead,
            Result compared) {}

    private final LocalShard shard;
    private final GroupContext context;
    private int shortFor;

    /** How often the leader has said that it does not lead. */
    private int denied;

    GroupWatch(LocalShard shard) {
        this.shard = shard;
        this.context = shard.context();
    }

    LocalShard shard() {
        return shard;
    }

    /** To be called once a second. */
    void look(Map<PeerId, Other> others) {
        // Who does not vote cannot lead, and would only break off the transfer of its data.
        if (context.number() != GroupContext.HOME && shard.member().votes()) {
            checkLeader(others);
        } else {
            shard.member().rest();
        }
        Map<PeerId, Other> voters = new HashMap<>(others);
        voters.keySet().retainAll(shard.member().voters());
        checkSpace(voters);
        shard.catchUp(shard.member().leads()
                && others.values().stream()
                        .anyMatch(other -> other.isWell()
                                && other.applied() + 1 < shard.member().firstEntry()));
        checkData(others, voters.values());
    }

    /** Has this node try to lead if nobody does, for the engine alone would notice late. */
    private void checkLeader(Map<PeerId, Other> others) {
        Member member = shard.member();
        PeerId leader = member.leader();
        if (member.self().equals(leader)) {
            member.rest();
            return;
        }
        Other other = leader == null ? null : others.get(leader);
        // What it has said last may be from before it was elected.
        denied = other != null && !other.leads() ? denied + 1 : 0;
        if (other == null || other.isLost() || denied > 1) {
            member.lead();
        } else {
            member.rest();
        }
    }

    /** Says whether those that have space are enough for a majority, or hands the lead to one of them. */
    private void checkSpace(Map<PeerId, Other> others) {
        Member member = shard.member();
        Space space = context.space();
        long lacking = others.values().stream().filter(Other::isShortOfSpace).count() + (space.isShort() ? 1 : 0);
        long missing = others.values().stream()
                .filter(other -> !other.isShortOfSpace() && !other.answers())
                .count();
        int majority = (others.size() + 1) / 2 + 1;
        space.mostAreShort(lacking > 0 && others.size() + 1 - lacking - missing < majority);
        shortFor = space.isShort() && !space.mostAreShort() && member.leads() ? shortFor + 1 : 0;
        if (shortFor >= SECONDS_SHORT) {
            shortFor = 0;
            boolean unused = handOver(others, other -> !other.isShortOfSpace(), "its disk is nearly full");
        }
    }

    /** Has the member lead that has the most of those that are well; returns whether there is one. */
    boolean handOver(Map<PeerId, Other> others, Predicate<Other> fit, String why) {
        List<PeerId> voters = shard.member().voters();
        Optional<PeerId> next = others.entrySet().stream()
                .filter(other ->
                        voters.contains(other.getKey()) && other.getValue().isWell() && fit.test(other.getValue()))
                .max(Comparator.comparingLong(other -> other.getValue().ahead()))
                .map(Map.Entry::getKey);
        return next.isPresent() && shard.member().handOver(next.get(), why);
    }

    private void checkData(Map<PeerId, Other> others, Collection<Other> voters) {
        Comparison comparison = context.comparison();
        Supervisor supervisor = shard.supervisor();
        Map<PeerId, Result> found = new HashMap<>();
        found.put(context.self(), comparison.last());
        others.forEach((peer, other) -> found.put(peer, other.compared()));
        boolean decided = comparison.judge(found, context.node().clock().millis());
        if (decided && comparison.verdict(context.self()).data() == Data.DIFFERENT) {
            supervisor.distrust("its data is not that of the majority, as compared at entry "
                    + comparison.last().index() + " of the log");
        }
        long well = voters.stream().filter(Other::isWell).count();
        int all = voters.size() + (shard.member().votes() ? 1 : 0);
        if (well > all / 2 && !supervisor.damage().isEmpty()) {
            supervisor.distrust(supervisor.damage());
        }
        boolean tight = context.space().refusal() != null; // a snapshot keeps files that merges want to delete
        if (shard.member().leads() && comparison.isDue() && !tight) {
            var unused = comparison.ask(shard.leader()::execute);
        }
    }
}
