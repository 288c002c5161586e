package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.group.ReplicaDigestCheck;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.machine.DiskSpaceGuard;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.MemberSupervisor;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.service.MemberState.Data;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Checks the peers' status reports for one Raft group that has a replica on this node, and reacts to a missing leader,
 * low disk space, followers that need a snapshot, and damaged or diverged data. Confined to the polling thread.
 */
final class GroupMonitor {

    /**
     * A leader that is low on space waits this long before it transfers leadership, since all nodes may run low
     * together.
     */
    private static final int LOW_SPACE_SECONDS = 3;

    /**
     * What is known about another member of the group.
     *
     * @param isLost whether its node is down or unreachable
     * @param isWell whether it responds and reports no problem
     * @param ahead how many entries it is ahead of this node; negative if it is behind
     */
    record PeerStatus(
            boolean responds,
            boolean isLost,
            boolean isWell,
            boolean leads,
            boolean isShortOfSpace,
            long applied,
            long ahead,
            Result compared,
            Rebuild rebuild) {

        boolean worksDespiteDamage() {
            return responds && rebuild == Rebuild.WAITING;
        }

        boolean isBeingRebuilt() {
            return responds && rebuild == Rebuild.RUNNING;
        }
    }

    private final LocalShard shard;
    private final GroupContext context;
    private final DamageResponse damage;
    private int lowSpaceSeconds;

    /** How many times in a row the presumed leader has reported that it is not the leader. */
    private int leaderDenials;

    GroupMonitor(LocalShard shard, ControlClient control) {
        this.damage = new DamageResponse(shard, control);
        this.shard = shard;
        this.context = shard.context();
    }

    LocalShard shard() {
        return shard;
    }

    /** Called once per second. */
    void tick(Map<PeerId, PeerStatus> others) {
        // A learner cannot be elected, and campaigning would only abort its snapshot transfer.
        if (context.number() != GroupContext.HOME && shard.member().isVoter()) {
            checkLeader(others);
        } else {
            shard.member().endCampaign();
        }
        Map<PeerId, PeerStatus> voters = new HashMap<>(others);
        voters.keySet().retainAll(shard.member().voters());
        checkSpace(voters);
        shard.setFollowerNeedsSnapshot(shard.member().isLeader()
                && others.values().stream()
                        .anyMatch(other -> other.isWell()
                                && other.applied() + 1 < shard.member().firstEntry()));
        checkData(others);
        damage.tick(voters, () -> {
            boolean unused = transferLeadership(others, other -> true, "its data is damaged");
        });
    }

    /** Campaigns if there is no leader, which JRaft's long election timeout would notice late. */
    private void checkLeader(Map<PeerId, PeerStatus> others) {
        RaftMember member = shard.member();
        PeerId leader = member.leader();
        if (member.self().equals(leader)) {
            member.endCampaign();
            return;
        }
        PeerStatus other = leader == null ? null : others.get(leader);
        // Its last report may predate its election.
        leaderDenials = other != null && !other.leads() ? leaderDenials + 1 : 0;
        if (other == null || other.isLost() || leaderDenials > 1) {
            member.campaign();
        } else {
            member.endCampaign();
        }
    }

    /**
     * Records whether a quorum has disk space, and transfers leadership if this node lacks it while a quorum does not.
     */
    private void checkSpace(Map<PeerId, PeerStatus> others) {
        RaftMember member = shard.member();
        DiskSpaceGuard space = context.space();
        long lacking =
                others.values().stream().filter(PeerStatus::isShortOfSpace).count() + (space.isLow() ? 1 : 0);
        long missing = others.values().stream()
                .filter(other -> !other.isShortOfSpace() && !other.responds())
                .count();
        int majority = (others.size() + 1) / 2 + 1;
        space.majorityIsLow(lacking > 0 && others.size() + 1 - lacking - missing < majority);
        lowSpaceSeconds = space.isLow() && !space.majorityIsLow() && member.isLeader() ? lowSpaceSeconds + 1 : 0;
        if (lowSpaceSeconds >= LOW_SPACE_SECONDS) {
            lowSpaceSeconds = 0;
            boolean unused = transferLeadership(others, other -> !other.isShortOfSpace(), "its disk is nearly full");
        }
    }

    /** Transfers leadership to the most up-to-date healthy voter; returns whether there is one. */
    boolean transferLeadership(Map<PeerId, PeerStatus> others, Predicate<PeerStatus> fit, String why) {
        List<PeerId> voters = shard.member().voters();
        Optional<PeerId> next = others.entrySet().stream()
                .filter(other ->
                        voters.contains(other.getKey()) && other.getValue().isWell() && fit.test(other.getValue()))
                .max(Comparator.comparingLong(other -> other.getValue().ahead()))
                .map(Map.Entry::getKey);
        return next.isPresent() && shard.member().transferLeadership(next.get(), why);
    }

    private void checkData(Map<PeerId, PeerStatus> others) {
        ReplicaDigestCheck comparison = context.comparison();
        MemberSupervisor supervisor = shard.supervisor();
        Map<PeerId, Result> found = new HashMap<>();
        found.put(context.self(), comparison.last());
        others.forEach((peer, other) -> found.put(peer, other.compared()));
        boolean decided = comparison.evaluate(found, context.node().clock().millis());
        if (decided && comparison.verdict(context.self()).data() == Data.DIFFERENT) {
            supervisor.quarantine("its data differs from the majority's at entry "
                    + comparison.last().index() + " of the log");
        }
        boolean tight =
                context.space().refusal() != null; // a comparison's snapshot pins files that merges would delete
        if (shard.member().isLeader() && comparison.isDue() && !tight) {
            var unused = comparison.propose(shard.leader()::execute);
        }
    }
}
