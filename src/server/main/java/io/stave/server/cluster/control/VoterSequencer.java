package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Orders the promotions and demotions in a Raft group so that no intermediate configuration is less available than the
 * original one. A node is promoted only if the group could survive its immediate failure, and a failed voter is removed
 * before its replacement is promoted. For example, adding a fourth voter while one of three is down would raise the
 * quorum from two to three.
 */
final class VoterSequencer {

    /**
     * One change to the voters.
     *
     * @param begins true for a promotion, false for a demotion
     */
    record VoterChange(PeerId member, boolean begins) {}

    private VoterSequencer() {}

    /**
     * The next change; null if there is none, or it must wait.
     *
     * @param voters the current voters
     * @param wanted the target voters that have a replica, caught up or not
     * @param lost the members that do not respond or have lost their data
     * @param ready the target voters that have caught up
     */
    static @Nullable VoterChange next(
            Collection<PeerId> voters, Collection<PeerId> wanted, Collection<PeerId> lost, Collection<PeerId> ready) {
        VoterChange step = change(voters, wanted, lost, ready);
        if (step == null || step.begins()) {
            return step;
        }
        List<PeerId> others =
                voters.stream().filter(member -> !member.equals(step.member())).toList();
        // Members may only appear to be lost, so the group could still commit a change that leaves it without a quorum.
        return 2 * others.stream().filter(lost::contains).count() < others.size() ? step : null;
    }

    private static @Nullable VoterChange change(
            Collection<PeerId> voters, Collection<PeerId> wanted, Collection<PeerId> lost, Collection<PeerId> ready) {
        List<PeerId> leaving =
                voters.stream().filter(member -> !wanted.contains(member)).toList();
        List<PeerId> leavingFirst = leaving.stream().filter(lost::contains).toList();
        List<PeerId> coming = wanted.stream()
                .filter(member -> !voters.contains(member) && !lost.contains(member))
                .toList();
        List<PeerId> next = coming.stream().filter(ready::contains).toList();
        if (!next.isEmpty() && !leavingFirst.isEmpty()) {
            return new VoterChange(leavingFirst.get(0), false);
        }
        if (!next.isEmpty() && toleratesNewVoterFailure(voters, lost)) {
            return new VoterChange(next.get(0), true);
        }
        long staying = voters.stream()
                .filter(member -> wanted.contains(member) && !lost.contains(member))
                .count();
        // With fewer, a write would reach too few disks or wait for the lost voters, which may yet return.
        return coming.isEmpty() && !leaving.isEmpty() && voters.size() > wanted.size() && staying > wanted.size() / 2
                ? new VoterChange((leavingFirst.isEmpty() ? leaving : leavingFirst).get(0), false)
                : null;
    }

    /** Whether the group would keep its quorum if a newly added voter failed at once. */
    private static boolean toleratesNewVoterFailure(Collection<PeerId> voters, Collection<PeerId> lost) {
        long responding =
                voters.stream().filter(member -> !lost.contains(member)).count();
        // Two voters depend on each other, but there is no other way from one to three.
        return voters.size() == 1 || responding > (voters.size() + 1) / 2;
    }
}
